import type { VNode } from "preact";
import { formatLinkState } from "../../../../admin/links/format-state.ts";
import { formatRange } from "../../../../admin/status/totals.ts";
import type { LinkStatus } from "../../../../admin/types/status.ts";
import type { Rates } from "../../../../admin/types/traffic.ts";
import { ActionButton } from "../shared/action.tsx";
import { call } from "../shared/api.ts";
import { Badge, Card, Count } from "../shared/elements.tsx";
import { getStateTone } from "../shared/format.ts";
import { useSettings, useUnconfirmed } from "../shared/hooks.ts";
import { Table } from "../shared/table.tsx";
import { findLinkRates, Rate, type Traffic } from "./rates.tsx";
import { formatLinkName, groupByPair } from "./topology.ts";

export function Links({
  links,
  traffic,
}: {
  links: readonly LinkStatus[];
  traffic: Traffic;
}): VNode {
  const order = useSettings().brokers.map(({ broker }) => broker);
  const isForward = ({ from, to }: LinkStatus) => order.indexOf(from) < order.indexOf(to);
  const isHealthy = (pair: readonly LinkStatus[]) => pair.every(({ state }) => state === "started");
  const faultsFirst = groupByPair(links).sort(
    ([, a], [, b]) => Number(isHealthy(a)) - Number(isHealthy(b)),
  );
  function showDirection(selected: readonly LinkStatus[]): VNode[] | undefined {
    if (selected.length === 0) return undefined;
    return selected.map((link) => (
      <Link key={link.link} link={link} rates={findLinkRates(traffic, link)} />
    ));
  }
  return (
    <Card title="Links" aside="One row for each pair of brokers">
      <Table
        class="links"
        items={faultsFirst}
        empty="No links."
        getKey={([id]) => id}
        columns={{
          "One direction": ([, pair]) => showDirection(pair.filter(isForward)),
          "The other direction": ([, pair]) =>
            showDirection(pair.filter((link) => !isForward(link))),
        }}
      />
    </Card>
  );
}

function Link({ link, rates }: { link: LinkStatus; rates: Rates | undefined }): VNode {
  const { lagMs, undelivered, inbound, possibleProbes } = link;
  return (
    <div class="direction">
      <div class="grow">
        <strong title={link.link}>{formatLinkName(link)}</strong>{" "}
        <Badge tone={getStateTone(link.state)}>{formatLinkState(link)}</Badge>
        <small class="line">
          <Count value={undelivered} tone="warning" /> undelivered ·{" "}
          {inbound && possibleProbes ? (
            formatRange(inbound, possibleProbes)
          ) : (
            <Count value={inbound} />
          )}{" "}
          inbound
          {lagMs !== undefined && ` · lag\u00a0${lagMs.toLocaleString()}\u00a0ms`}
        </small>
      </div>
      <Rate rates={rates} />
      <LinkButton {...link} />
    </div>
  );
}

/** The sending broker runs the command, so it must work. The receiving one may be down. */
export function LinkButton({ link, name, from, to, state, stoppedBy }: LinkStatus): VNode | null {
  if (useUnconfirmed().includes(from) || stoppedBy === "removal") return null;
  const label = formatLinkName({ name });
  const isStopped = state === "stopped";
  return (
    <ActionButton
      verb={isStopped ? "Start" : "Stop"}
      subject={`link ${label}`}
      isDestructive={!isStopped}
      consequence={
        isStopped
          ? `The link will forward messages from ${from} to ${to}.`
          : `The link will forward nothing from ${from} to ${to} until you start it. ` +
            "Non-durable subscribers can miss topic messages meanwhile."
      }
      run={async () => {
        const result = await call(isStopped ? "startLink" : "stopLink", { link });
        return `Link ${label} is ${result.state}.`;
      }}
    />
  );
}
