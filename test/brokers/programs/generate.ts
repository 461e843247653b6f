import { createPicks, type Picks } from "../../support/histories/picks.ts";
import { createSeededRandom } from "../../support/hostile/random.ts";
import {
  type Connect,
  type Destination,
  isTopic,
  type Mode,
  type OpenConsumer,
  type Program,
  type Settings,
  type Step,
} from "./program.ts";

const modes: Mode[] = ["auto", "dups-ok", "client", "individual", "transacted", "transacted"];
/** Long enough for a message to return from another gateway. */
const receiveWaitMs = 5_000;

interface Session {
  name: string;
  readonly mode: Mode;
  /** JMS reserves such a session for its listener's thread. */
  readonly hasListener: boolean;
  consumers: OpenConsumer[];
  hasClosedReader?: boolean;
}

/** An application keeps its settings, sessions and consumers when it restarts. */
interface Application {
  connect: Connect;
  /** As Spring does with an unpooled factory. */
  readonly reconnectsAfterWork: boolean;
  readonly sessions: Session[];
}

/** Changing a choice changes the program of every seed, so check `sampleSeeds` afterwards. */
export function generateProgram(seed: number): Program {
  const picks = createPicks(createSeededRandom(seed));
  const settings: Settings = {
    client: picks.pick("client", ["activemq-client", "activemq-client", "qpid-jms"]),
    gatewayCount: picks.upTo("gateways", 2),
    maxRedeliveries: picks.pick("limit", [0, 1, 2, 6, 6]),
    hasRedeliveryPolicy: picks.chance("policy", 0.3),
    // It takes no pick, so that it leaves each seed's steps alone.
    hasAtomicCommits: seed % 4 < 2,
  };
  const destinations = ["a", "b"].slice(0, picks.upTo("destinations", 2)).map((name) => {
    const kind = picks.pick("kind", ["queue", "queue", "queue", "ordered", "topic", "topic"]);
    return `${kind}.${name}` as Destination;
  });
  const steps = new StepWriter(picks, settings, destinations).write();
  return { seed, ...settings, destinations, steps };
}

/** Chooses random actions that are legal in JMS, and tracks what they leave open. */
class StepWriter {
  readonly #picks: Picks;
  readonly #settings: Settings;
  readonly #destinations: readonly Destination[];
  readonly #steps: Step[] = [];
  readonly #nameCounts = new Map<string, number>();

  constructor(picks: Picks, settings: Settings, destinations: readonly Destination[]) {
    this.#picks = picks;
    this.#settings = settings;
    this.#destinations = destinations;
  }

  write(): Step[] {
    const { pick, upTo } = this.#picks;
    const applicationCount = pick("applications", [1, 1, 2, 3]);
    const applications = Array.from({ length: applicationCount }, () => this.#start());
    // Each program omits some actions and favours others, which reaches more unusual states.
    const optional: ((application: Application) => void)[] = [
      (application) => this.#undo(application),
      (application) => this.#browse(application),
      (application) => this.#addConsumer(application, pick("session", application.sessions)),
      (application) => this.#closeConsumer(application),
      (application) => this.#replaceSession(application),
      (application) => this.#restart(application),
      (application) => this.#cut(application),
      () => this.#steps.push({ type: "pause", waitMs: upTo("pause", 2_500) }),
    ];
    const actions = [
      ...optional.flatMap((action) => Array(pick("weight", [0, 0, 1, 3])).fill(action)),
      ...Array(3).fill((application: Application) => this.#workRepeatedly(application)),
      ...Array(2).fill((application: Application) => this.#send(application)),
    ];
    const producer = pick("application", applications);
    const session = this.#pickSession(producer);
    this.#send(producer, session, pick("backlog", [2, 8, 16, 24]));
    this.#confirm(session);
    for (let count = 6 + upTo("length", 10); count > 0; count--)
      pick("action", actions)(pick("application", applications));
    return this.#steps;
  }

  #start(): Application {
    const { pick, chance } = this.#picks;
    const sessions = Array.from({ length: pick("sessions", [1, 1, 2, 3]) }, (_, index) => ({
      name: "",
      mode: this.#pickMode(),
      hasListener: index > 0 && chance("listener", 0.5),
      consumers: [],
    }));
    // A listener cannot pull its messages.
    const minPrefetch = sessions.some(({ hasListener }) => hasListener) ? 1 : 0;
    const connect: Connect = {
      type: "connect",
      connection: "",
      gateway: 0,
      prefetch: pick("prefetch", [minPrefetch, 1, 4, 10, 1_000, 1_000, 1_000]),
      usesFailover: chance("failover", 0.4),
      sendsAsync: chance("async", 0.25),
      ...(this.#destinations.some(isTopic) &&
        chance("durable", 0.5) && { clientId: this.#createName("client") }),
    };
    const application = { connect, sessions, reconnectsAfterWork: chance("unpooled", 0.4) };
    this.#connect(application);
    for (const session of sessions)
      if (chance("consumes", 0.8)) this.#addConsumer(application, session);
    return application;
  }

  #connect(application: Application): void {
    const connection = this.#createName("connection");
    // A load balancer gives each gateway a connection in turn.
    const gateway = (this.#nameCounts.get("connection") ?? 0) % this.#settings.gatewayCount;
    application.connect = { ...application.connect, connection, gateway };
    this.#steps.push(application.connect);
    for (const session of application.sessions) this.#openSession(application, session);
  }

  #openSession({ connect: { connection } }: Application, session: Session): void {
    session.name = this.#createName("session");
    session.hasClosedReader = false;
    this.#steps.push({
      type: "openSession",
      connection,
      session: session.name,
      mode: session.mode,
    });
    session.consumers = session.consumers.map((consumer) => ({
      ...consumer,
      session: session.name,
      consumer: this.#createName("consumer"),
    }));
    this.#steps.push(...session.consumers);
  }

  #addConsumer({ connect }: Application, session: Session): void {
    if (session.consumers.length >= (session.hasListener ? 1 : 2)) return;
    const destination = this.#pickDestination();
    // If such a listener throws, ActiveMQ refuses a durable subscriber's next acknowledgement.
    const skipsFailures =
      this.#settings.client === "activemq-client" &&
      session.mode === "dups-ok" &&
      session.hasListener;
    const isDurable = isTopic(destination) && connect.clientId !== undefined && !skipsFailures;
    const consumer: OpenConsumer = {
      type: "openConsumer",
      session: session.name,
      consumer: this.#createName("consumer"),
      destination,
      hasListener: session.hasListener,
      ...(isDurable && { durableName: this.#createName("durable") }),
    };
    session.consumers.push(consumer);
    this.#steps.push(consumer);
  }

  #workRepeatedly(application: Application): void {
    for (let count = this.#picks.upTo("repeats", 3); count > 0; count--) {
      this.#work(application);
      if (application.reconnectsAfterWork) this.#restart(application);
    }
  }

  /** Receives a few messages, may send or browse, and usually confirms it all. */
  #work(application: Application): void {
    const { pick, chance } = this.#picks;
    const session = this.#pickSession(application);
    const receiveCount = session.consumers.length > 0 ? pick("receives", [1, 1, 2, 3]) : 0;
    for (let count = 0; count < receiveCount; count++) {
      const { consumer } = pick("consumer", session.consumers);
      this.#steps.push({ type: "receive", consumer, waitMs: receiveWaitMs });
    }
    if (chance("replies", 0.4)) this.#send(application, session);
    if (chance("browses", 0.15)) this.#browse(application, session);
    if (chance("confirms", 0.7)) this.#confirm(session);
  }

  #send(
    application: Application,
    session = this.#pickSession(application),
    messageCount = this.#picks.pick("sends", [1, 1, 2, 5]),
  ): void {
    const { pick, chance } = this.#picks;
    const destination = this.#pickDestination();
    for (let count = messageCount; count > 0; count--)
      this.#steps.push({
        type: "send",
        session: session.name,
        destination,
        message: this.#createName("m"),
        ...(chance("fails", 0.2) && { failureCount: pick("failures", [1, 1, 2, 8]) }),
        ...(destination.startsWith("ordered.") && { group: pick("group", ["x", "y", "z"]) }),
      });
  }

  #confirm({ name: session, mode }: Session): void {
    if (mode === "transacted") this.#steps.push({ type: "commit", session });
    if (mode === "client" || mode === "individual")
      this.#steps.push({ type: "acknowledge", session });
  }

  #undo(application: Application): void {
    const { name: session, mode, hasClosedReader } = this.#pickSession(application);
    if (mode === "transacted") this.#steps.push({ type: "rollback", session });
    // After a consumer or browser has closed, Qpid JMS's `recover` can throw and stop the session.
    if (this.#settings.client === "qpid-jms" && hasClosedReader) return;
    if (mode === "client" || mode === "individual") this.#steps.push({ type: "recover", session });
  }

  #browse(application: Application, session = this.#pickSession(application)): void {
    const destination = this.#pickDestination();
    if (isTopic(destination)) return;
    session.hasClosedReader = true;
    this.#steps.push({ type: "browse", session: session.name, destination });
  }

  #closeConsumer({ sessions }: Application): void {
    const session = this.#picks.pick("session", sessions);
    const closed = session.consumers.shift();
    if (!closed) return;
    session.hasClosedReader = true;
    this.#steps.push({ type: "closeConsumer", consumer: closed.consumer });
  }

  #replaceSession(application: Application): void {
    const session = this.#picks.pick("session", application.sessions);
    this.#steps.push({ type: "closeSession", session: session.name });
    this.#openSession(application, session);
  }

  #restart(application: Application): void {
    this.#steps.push({ type: "closeConnection", connection: application.connect.connection });
    this.#connect(application);
  }

  #cut(application: Application): void {
    const { connection, usesFailover } = application.connect;
    this.#steps.push({ type: "cut", connection, delayMs: this.#picks.pick("delay", [0, 10, 50]) });
    this.#work(application);
    if (!usesFailover) this.#restart(application);
  }

  /** The run ends an individual session's work with `recover`, which Qpid JMS cannot always do. */
  #pickMode(): Mode {
    const mode = this.#picks.pick("mode", modes);
    return mode === "individual" && this.#settings.client === "qpid-jms" ? "client" : mode;
  }

  /** Favours the first, so that most consumers have something to receive. */
  #pickDestination(): Destination {
    const { pick, chance } = this.#picks;
    const [first] = this.#destinations;
    return first && chance("favourite", 0.6) ? first : pick("destination", this.#destinations);
  }

  #pickSession({ sessions }: Application): Session {
    return this.#picks.pick(
      "session",
      sessions.filter(({ hasListener }) => !hasListener),
    );
  }

  #createName(prefix: string): string {
    const count = (this.#nameCounts.get(prefix) ?? 0) + 1;
    this.#nameCounts.set(prefix, count);
    return `${prefix}${count}`;
  }
}
