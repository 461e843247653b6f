import { getKind, isPattern, matchesFilter } from "./names.ts";
import { coversSelectors, unionOf } from "./selectors.ts";
import {
  type Consumer,
  includesStatically,
  type Link,
  listens,
  mayExist,
  permits,
  type Snapshot,
} from "./snapshot.ts";

/** A group of consumers with one priority at one broker, as seen over one path. */
export interface Route {
  readonly origin: string;
  /** The group name used in published demand, or `static` for a static include. */
  readonly group: string;
  /** The path from the origin to the publishing broker. It is empty for local consumers. */
  readonly path: readonly string[];
  /** The group's priority at this broker. */
  readonly priority: number;
  readonly count: number;
  /** A message must match one of these selectors. If absent, every message matches. */
  readonly selectors?: readonly string[];
  /** The selector of the group's own consumers, which conduits do not change. */
  readonly own?: Pick<Route, "selectors">;
  /** The demand persists while no client is connected. */
  readonly durable?: true;
  /** When the group's last client disconnected. Absent while any is connected. */
  readonly offlineSince?: number;
  /** A link on the path is currently unavailable. */
  readonly waits?: true;
}

/** Returns the demand that a broker publishes for a destination or pattern. */
export type PublishedDemand = (broker: string, key: string) => readonly Route[];
type Served = ReadonlyMap<Link, readonly Route[]>;

const noDemand: PublishedDemand = () => [];
const maxRounds = 40;

/** Propagates demand between brokers, round by round, until it stops changing. */
export function convergeDemand(snapshot: Snapshot, keys: readonly string[]): PublishedDemand {
  let published = noDemand;
  for (let round = 0; round < maxRounds; round += 1) {
    const next = propagateDemand(snapshot, keys, published);
    const isOver = snapshot.brokers.every(({ id }) =>
      keys.every((key) => sameRoutes(next(id, key), published(id, key))),
    );
    published = next;
    if (isOver) return published;
  }
  throw new Error("demand does not converge in the model of this network");
}

function propagateDemand(
  snapshot: Snapshot,
  keys: readonly string[],
  published: PublishedDemand,
): PublishedDemand {
  const rows = snapshot.brokers.flatMap(({ id, publishesDemand }) =>
    keys.map((key): readonly [string, readonly Route[]] => {
      if (!publishesDemand || !(isPattern(key) || mayExist(snapshot, id, key)))
        return [`${id} ${key}`, []];
      const served = serve(snapshot, id, key, {
        isPublished: true,
        heard: ({ to }) => published(to, key),
        isAlways: (modelLink) => modelLink.staticallyIncludedDestinations.includes(key),
        mayHear: (modelLink) => listens(modelLink, key) && permits(modelLink, key),
      });
      return [`${id} ${key}`, [...ownRoutes(snapshot, id, key), ...[...served.values()].flat()]];
    }),
  );
  const known = new Map(rows);
  return (broker, key) => known.get(`${broker} ${key}`) ?? [];
}

function ownRoutes({ consumers }: Snapshot, at: string, key: string): Route[] {
  return [
    ...Map.groupBy(
      consumers.filter((consumer) => consumer.at === at && consumer.key === key),
      ({ priority, selector, durable }) =>
        [
          `${durable ? "durable " : ""}priority ${priority}`,
          ...(selector === undefined ? [] : [selector]),
        ].join(" where "),
    ),
  ].map(([group, members]) => ({
    origin: at,
    group,
    path: [],
    priority: members[0]?.priority ?? 0,
    count: members.length,
    ...(members[0]?.selector !== undefined && {
      selectors: [members[0].selector],
      own: { selectors: [members[0].selector] },
    }),
    ...(members[0]?.durable && { durable: true as const, ...offline(members) }),
  }));
}

function offline(durables: readonly Consumer[]): Pick<Route, "offlineSince"> {
  const since = Math.max(
    ...durables.map(({ offlineSince = Number.POSITIVE_INFINITY }) => offlineSince),
  );
  return Number.isFinite(since) ? { offlineSince: since } : {};
}

interface DemandSources {
  /** The broker passes the result on to its peers. */
  readonly isPublished?: boolean;
  readonly heard: (modelLink: Link) => readonly Route[];
  readonly isAlways: (modelLink: Link) => boolean;
  readonly mayHear: (modelLink: Link) => boolean;
}

/** Computes the demand for a destination that a broker serves over each of its links. */
function serve(
  { links }: Snapshot,
  at: string,
  key: string,
  { heard, isAlways, mayHear, isPublished = false }: DemandSources,
): Served {
  const permitted = links.filter((modelLink) => modelLink.from === at && permits(modelLink, key));
  const routes = permitted.flatMap((modelLink) => {
    const learnt = mayHear(modelLink)
      ? heard(modelLink).filter((route) => reaches(route, modelLink) && isSeen(route, modelLink))
      : [];
    const always: Route[] = isAlways(modelLink)
      ? [{ origin: modelLink.to, group: "static", path: [], priority: 0, count: 1 }]
      : [];
    const forced = modelLink.forceDurable?.some((filter) => matchesFilter(filter, key))
      ? { durable: true as const }
      : {};
    const all = [...learnt, ...always].map((route) => ({
      modelLink,
      route: { ...extendRoute(modelLink, route), ...forced },
    }));
    if (modelLink.isOpen) return all;
    const kept = all.filter(({ route }) => modelLink.ranSince !== undefined && route.durable);
    // A FIFO topic's durable subscribers wait for their route.
    if (key.endsWith(".fifo")) return kept;
    return kept.map(({ route }) => ({ modelLink, route: { ...route, waits: true as const } }));
  });
  const kind = getKind(key);
  const suppresses = (modelLink: Link) =>
    kind === "queue"
      ? modelLink.suppressDuplicateQueueSubscriptions
      : modelLink.suppressDuplicateTopicSubscriptions;
  /** A topic message crosses once per consuming broker. Queue consumers compete by group. */
  const getDemandKey = ({ origin, group }: Route) =>
    kind === "topic" ? origin : `${origin} ${group}`;
  const best = new Map<string, Link>();
  const waits = ({ route }: (typeof routes)[number]) => Number(route.waits ?? false);
  const inTurn = routes.toSorted(
    (a, b) =>
      waits(a) - waits(b) ||
      byHops(a.route, b.route) ||
      (a.modelLink.link < b.modelLink.link ? -1 : 1),
  );
  for (const { modelLink, route } of inTurn)
    if (!best.has(getDemandKey(route))) best.set(getDemandKey(route), modelLink);
  const isSilent = (modelLink: Link) => !modelLink.isOpen && !modelLink.isStopped;
  const isBest = ({ modelLink, route }: (typeof routes)[number]) =>
    best.get(getDemandKey(route)) === modelLink;
  /** Whether the best link covers this route. That link may not know all of a topic's consumers. */
  const isCovered = (route: Route): boolean => {
    const advertised = routes
      .filter((entry) => isBest(entry) && getDemandKey(entry.route) === getDemandKey(route))
      .map((entry) => entry.route);
    return (
      advertised.some(({ group }) => group === route.group) || coversSelectors(advertised, route)
    );
  };
  const kept = routes.filter(
    (entry) =>
      isSilent(entry.modelLink) ||
      !suppresses(entry.modelLink) ||
      isBest(entry) ||
      !isCovered(entry.route),
  );
  const byWay = Map.groupBy(kept, ({ modelLink }) => modelLink);
  return new Map(
    [...byWay].map(([modelLink, members]) => [
      modelLink,
      mergeConduit(
        modelLink,
        kind,
        members.map(({ route }) => route),
        isPublished,
      ),
    ]),
  );
}

/** Applies loop detection and `consumerTTL`. TTL 0 still admits the peer's own consumers. */
function reaches({ origin, path }: Route, { from, consumerTTL }: Link): boolean {
  return (
    origin !== from &&
    !path.includes(from) &&
    (consumerTTL < 0 || path.length < consumerTTL || (consumerTTL === 0 && path.length === 0))
  );
}

/**
 * A link sees durable subscriptions that had a client since it first started. With
 * `syncDurableSubs` and without `dynamicOnly`, it sees all of them.
 */
function isSeen(
  { offlineSince }: Route,
  { ranSince = Number.POSITIVE_INFINITY, syncDurableSubs, dynamicOnly }: Link,
): boolean {
  return (
    offlineSince === undefined ||
    offlineSince >= ranSince ||
    (syncDurableSubs === true && !dynamicOnly)
  );
}

/** Extends a route by one link and applies `decreaseNetworkConsumerPriority`. */
function extendRoute(modelLink: Link, route: Route): Route {
  const path = [...route.path, modelLink.to];
  const decreased =
    path.length === 1
      ? modelLink.consumerPriorityBase
      : modelLink.consumerPriorityBase - (path.length + 1);
  return {
    ...route,
    path,
    priority: modelLink.decreaseNetworkConsumerPriority ? decreased : route.priority,
  };
}

/** Orders two routes to the same consumers by hop count, then by priority. */
function byHops(a: Route, b: Route): number {
  return a.path.length - b.path.length || b.priority - a.priority;
}

function byPriority(a: Route, b: Route): number {
  return b.priority - a.priority || a.path.length - b.path.length;
}

/** Orders by highest priority, then fewest hops, with a deterministic tie-break. */
function byRank(a: Route, b: Route): number {
  return (
    byPriority(a, b) || (getSortKey(a) < getSortKey(b) ? -1 : getSortKey(a) > getSortKey(b) ? 1 : 0)
  );
}

function getSortKey({ path, group }: Route): string {
  return `${path.join()}|${group}`;
}

/**
 * Merges routes into a conduit subscription, which counts as one consumer and has the union of
 * their selectors. With `conduitSelectors: "ignore"` it matches everything, as in ActiveMQ.
 */
function mergeConduit(
  modelLink: Link,
  kind: "queue" | "topic",
  all: readonly Route[],
  isPublished: boolean,
): readonly Route[] {
  const ignoresSelectors =
    modelLink.conduitSubscriptions && modelLink.conduitSelectors === "ignore";
  const routes = ignoresSelectors ? all.map((route) => withSelectors(route, {})) : all;
  const isMerged = ({ path }: Route) =>
    modelLink.conduitSubscriptions &&
    (kind === "topic" || path.length === 1 || modelLink.conduitNetworkQueueSubscriptions);
  const [first, ...others] = routes.filter(isMerged).toSorted(byRank);
  // A published conduit omits the selectors that earlier conduits added to the other routes.
  const added = isPublished ? others.map((route) => withSelectors(route, route.own ?? {})) : others;
  return [
    ...(first ? [{ ...withSelectors(first, unionOf([first, ...added])), count: 1 }] : []),
    ...others.map((route) => ({ ...route, count: 0 })),
    ...routes.filter((route) => !isMerged(route)),
  ];
}

function withSelectors(
  { selectors: _, ...route }: Route,
  members: Pick<Route, "selectors">,
): Route {
  return { ...route, ...members };
}

/** A routing candidate. Its weight is the number of consumers that it represents. */
export interface Candidate {
  readonly to: "consumers" | "private" | Link["link"];
  readonly priority: number;
  readonly weight: number;
  /** A message must match one of these selectors. If absent, every message matches. */
  readonly selectors?: readonly string[];
  /** The link's demand comes only from static includes. */
  readonly isStatic?: true;
}

/** Lists the local consumers and links that may receive a destination's messages through `keys`. */
export function listCandidates(
  snapshot: Snapshot,
  published: PublishedDemand,
  keys: readonly string[],
  at: string,
  destination: string,
): readonly Candidate[] {
  const matching = keys.filter((key) => matchesFilter(key, destination));
  const here = snapshot.consumers.filter(
    (consumer) => consumer.at === at && matching.includes(consumer.key),
  );
  const shared = Map.groupBy(
    here.filter(({ isPrivate }) => !isPrivate),
    ({ priority }) => priority,
  );
  const served = serveAll(snapshot, published, matching, at, destination);
  return [
    ...[...shared].map(
      ([priority, members]) => ({ to: "consumers", priority, weight: members.length }) as const,
    ),
    ...here
      .filter(({ isPrivate }) => isPrivate)
      .map(
        ({ priority, selector }) =>
          ({
            to: "private",
            priority,
            weight: 1,
            ...(selector !== undefined && { selectors: [selector] }),
          }) as const,
      ),
    ...[...served].flatMap(([{ link }, routes]) => {
      const isStatic = routes.every(({ group }) => group === "static");
      return computeShares(routes).map((share) => ({
        to: link,
        ...share,
        ...(isStatic && { isStatic }),
      }));
    }),
  ];
}

function serveAll(
  snapshot: Snapshot,
  published: PublishedDemand,
  matching: readonly string[],
  at: string,
  destination: string,
): Served {
  return serve(snapshot, at, destination, {
    heard: (modelLink) =>
      matching
        .filter((key) => listens(modelLink, key) && permits(modelLink, key))
        .flatMap((key) => published(modelLink.to, key)),
    isAlways: (modelLink) =>
      includesStatically(modelLink, destination) &&
      modelLink.staticallyIncludedDestinations.some((key) => matching.includes(key)),
    mayHear: () => true,
  });
}

type Share = Pick<Candidate, "priority" | "weight" | "selectors">;

/**
 * Groups routes by priority and selectors. Zero-count routes whose selectors no counted route
 * covers get one shared entry of weight 1.
 */
function computeShares(routes: readonly Route[]): readonly Share[] {
  const counted = routes.filter(({ count }) => count > 0);
  const alike = Map.groupBy(counted, ({ priority, selectors = ["everything"] }) =>
    [priority, ...selectors].join(" "),
  );
  const shares = [...alike.values()].map((members): Share => {
    const weight = members.reduce((sum, { count }) => sum + count, 0);
    return { priority: members[0]?.priority ?? 0, weight, ...unionOf(members) };
  });
  const left = routes.filter((route) => route.count === 0 && !coversSelectors(counted, route));
  const highest = Math.max(...left.map(({ priority }) => priority));
  return left.length > 0 ? [...shares, { priority: highest, weight: 1, ...unionOf(left) }] : shares;
}

/** Formats routes as text that does not depend on their order. */
export function formatRoutes(routes: readonly Route[]): string {
  return routes
    .map(
      ({ origin, group, path, priority, count, selectors, durable, waits }) =>
        `${count} of ${origin} (${durable ? "durable, " : ""}${waits ? "waiting, " : ""}${group})${path.length > 0 ? ` via ${path.join(" ")}` : ""} at ${priority}${formatSelectors(selectors)}`,
    )
    .toSorted()
    .join(", ");
}

/** Formats selectors as a `where` clause. */
export function formatSelectors(selectors: readonly string[] | undefined): string {
  return selectors ? ` where ${selectors.toSorted().join(" or ")}` : "";
}

function sameRoutes(a: readonly Route[], b: readonly Route[]): boolean {
  return formatRoutes(a) === formatRoutes(b);
}
