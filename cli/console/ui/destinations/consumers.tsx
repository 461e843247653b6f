import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { ConsumerInfo } from "../../../../admin/types/destinations.ts";
import { Badge, Card, DestinationLink, Result } from "../shared/elements.tsx";
import { revealControls } from "../shared/format.ts";
import { usePolling } from "../shared/hooks.ts";
import { Table } from "../shared/table.tsx";

export function ConsumersPage(): VNode {
  const [search, setSearch] = useState("");
  function matches({ destination, broker, id, name, clientID, host }: ConsumerInfo): boolean {
    return [destination, broker, id, name, clientID, host]
      .join(" ")
      .toLowerCase()
      .includes(search.trim().toLowerCase());
  }
  return (
    <Card
      title="Consumers"
      aside={
        <input
          type="search"
          aria-label="Search"
          placeholder="Search"
          onInput={(event) => setSearch(event.currentTarget.value)}
        />
      }
    >
      <Result of={usePolling("listConsumers", {})}>
        {({ items }) => <ConsumerTable consumers={items.filter(matches)} />}
      </Result>
    </Card>
  );
}

export function ConsumerTable({ consumers }: { consumers: readonly ConsumerInfo[] }): VNode {
  const rank = ({ failing, rejected }: ConsumerInfo) => (failing || rejected ? 0 : 1);
  return (
    <Table
      items={consumers.toSorted((a, b) => rank(a) - rank(b))}
      pageSize={25}
      empty="No consumers."
      sortKeys={{
        Destination: ({ destination }) => destination,
        Broker: ({ broker }) => broker,
        Client: ({ name, connection }) => name ?? connection,
      }}
      columns={{
        Destination: (consumer) => <DestinationLink {...consumer} />,
        Broker: ({ broker }) => broker,
        Client: (consumer) => (consumer.kind === "client" ? <Client {...consumer} /> : undefined),
        Kind: ({ id, kind, exclusive, durable, shared }) => (
          <span title={id}>
            {[kind, exclusive && "exclusive", shared && "shared", durable ?? shared]
              .filter(Boolean)
              .join(", ")}
          </span>
        ),
        Count: ({ count }) => count,
        Priority: ({ priority }) => priority,
        Selector: ({ selector }) => selector && <code>{selector}</code>,
        State: (consumer) => <ConsumerState {...consumer} />,
      }}
    />
  );
}

/** An older client reports no name or host, so its connection stands in. */
function Client({ id, connection = id, name, clientID, host }: ConsumerInfo): VNode {
  return (
    <span class="wrap" title={`Connection ${connection}`}>
      {name ? <strong>{revealControls(name)}</strong> : <code>{connection}</code>}
      {host && host !== name && <small class="line">on {revealControls(host)}</small>}
      {clientID && <small class="line">clientID {revealControls(clientID)}</small>}
    </span>
  );
}

function ConsumerState({ failing, rejected, stopped }: ConsumerInfo): VNode {
  if (rejected)
    return (
      <div class="details">
        <Badge tone="error">rejected</Badge> {rejected}
      </div>
    );
  if (stopped) return <Badge tone="warning">{stopped}</Badge>;
  if (!failing) return <Badge tone="ok">registered</Badge>;
  return (
    <div class="details">
      <Badge tone="error">failing</Badge> <code>{revealControls(failing.error)}</code>
      <p class="muted">
        Delivery {failing.deliveryCount} of message {failing.messageId} failed.{" "}
        {failing.hasLimit
          ? "Fix the handler, and then redrive its dead letters."
          : "Fix the handler, or limit the retries with a redeliveryPolicy in the network file."}
      </p>
    </div>
  );
}
