import { minute, type World } from "./world.ts";

/** Repairs what an incident broke. */
type Repair = () => Promise<void> | void;
type Link = readonly [from: string, to: string];

/** Each kind of incident starts on a link, or at the broker that sends over it. */
const incidents = {
  "link is cut": ({ net }, [from, to]) => {
    net.cut(from, to);
    return () => net.heal(from, to);
  },
  "link hangs": ({ net }, [from, to]) => {
    net.timeOutSends(from, to, "hangs");
    return () => net.timeOutSends(from, to);
  },
  "link loses responses": ({ net }, [from, to]) => {
    net.timeOutSends(from, to, "loses-response");
    return () => net.timeOutSends(from, to);
  },
  "link is stopped": async ({ net }, [from, to]) => {
    await net.command(from, `to-${to}`, "stop");
    return () => net.command(from, `to-${to}`, "start");
  },
  "region is isolated": ({ net }, [at]) => {
    net.cut(at);
    return () => net.heal(at);
  },
  "functions stall": ({ net }, [at]) => {
    net.stall(at);
    return () => net.resume(at);
  },
  "target refuses": ({ setup, picks, refusals }, [at]) => {
    const target = picks.pick("refusing target", [
      setup.subject,
      setup.subject,
      "link",
      "undelivered",
    ] as const);
    refusals.add(`${at} ${target}`);
    return () => void refusals.delete(`${at} ${target}`);
  },
} satisfies Record<string, (world: World, link: Link) => Repair | Promise<Repair>>;

type IncidentKind = keyof typeof incidents;
export const incidentKinds = Object.keys(incidents) as IncidentKind[];

interface Incident {
  readonly kind: IncidentKind;
  readonly link: Link;
  readonly startedAt: number;
  readonly repair: Repair;
}

/** The longest time for which any rule of the brokers waits before it gives up. */
const longOutageMs = 10 * minute;

/** Starts and ends outages, which may overlap, and redeploys brokers. */
export function createIncidents(world: World) {
  const { net, setup, picks, note } = world;
  const active: Incident[] = [];
  let revision = 0;

  async function end({ kind, link, startedAt, repair }: Incident): Promise<void> {
    const isLong = net.now() - startedAt > longOutageMs;
    note(`${kind}, and recovers${isLong ? " after ten minutes" : ""}`, link.join(" "));
    await repair();
  }

  return {
    async startOne(): Promise<void> {
      const [kind, link] = [picks.pick("incident", incidentKinds), picks.pick("link", setup.links)];
      note(kind, link.join(" "));
      active.push({ kind, link, startedAt: net.now(), repair: await incidents[kind](world, link) });
    },
    async endOne(): Promise<void> {
      const [incident] = active.splice(picks.upTo("ended incident", active.length) - 1, 1);
      if (incident) await end(incident);
    },
    async endAll(): Promise<void> {
      for (const incident of active.splice(0)) await end(incident);
    },
    async redeploy(): Promise<void> {
      const at = picks.pick("redeployed", setup.ids);
      note("redeployment", at);
      revision += 1;
      const refusal = await net.redeploy(at, setup.configure(revision));
      if (refusal !== undefined) throw new Error(`broker ${at} refused a deployment: ${refusal}`);
    },
  };
}
