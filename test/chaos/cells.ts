/**
 * A cell of the test matrix: one message path in one mode. Reports count by cell. Message bodies
 * and destination names start with the cell name.
 */
export type Cell = `${string}.${Mode}`;

export const networkModes = ["audited", "unaudited"] as const;
export const bridgeModes = ["ONCE_AND_ONLY_ONCE", "DUPLICATES_OK", "AT_MOST_ONCE"] as const;
export type Mode = (typeof networkModes)[number] | (typeof bridgeModes)[number];

export const networkPaths = ["queue", "direct", "topic", "composite", "once"] as const;
/** Paths through ingress.fifo, inbound.fifo and feed.fifo, or directly to a FIFO queue. */
export const orderedPaths = ["fifo-queue", "fifo-direct", "fifo-topic"] as const;
export const bridgePaths = ["bridge-queue", "bridge-topic"] as const;
export type NetworkPath = (typeof networkPaths)[number] | (typeof orderedPaths)[number];
export type BridgePath = (typeof bridgePaths)[number];

function combineCells(paths: readonly string[], modes: readonly Mode[]): Cell[] {
  return paths.flatMap((path) => modes.map((mode): Cell => `${path}.${mode}`));
}

export const networkCells = combineCells(networkPaths, networkModes);
export const orderedCells = combineCells(orderedPaths, networkModes);
/**
 * A FIFO queue whose groups change their consumer. Renaming the cell could change what seeds do.
 */
export const handoverCells = combineCells(["fifo-takeover"], networkModes);
export const bridgeCells = combineCells(bridgePaths, bridgeModes);
/** A mesh of bridges uses route claims or fixed routes. */
export const meshCells = combineCells(
  ["mesh-claims", "mesh-fixed"],
  ["ONCE_AND_ONLY_ONCE", "DUPLICATES_OK"],
);

const names: readonly Cell[] = [
  ...networkCells,
  ...orderedCells,
  ...handoverCells,
  ...bridgeCells,
  ...meshCells,
];
const cellPattern = new RegExp(
  `\\b(${names.map((name) => name.replaceAll("_", "__?").replace("-", "_?-").replace(".", "[.-]")).join("|")})\\b`,
  "g",
);

/**
 * Finds the cells named in bodies, destinations or physical names. Physical names escape a dash as
 * `_-`, an underscore as `__` and a dot as `-`.
 */
export function findCells(...things: readonly unknown[]): readonly Cell[] {
  return [...new Set(JSON.stringify(things).match(cellPattern)?.map(parseCell))];
}

function normaliseName(name: string): string {
  return name.replaceAll("__", "_").replaceAll("_-", "-").replaceAll(".", "-");
}

const cellsByName = new Map(names.map((cell) => [normaliseName(cell), cell]));

function parseCell(name: string): Cell {
  return cellsByName.get(normaliseName(name)) ?? "queue.audited";
}

/** The lookbehind stops the search from starting again at each character of a long word. */
const bodyPattern = /(?<![\w-])[\w-]+\.\w+\/\d+/g;

/** Finds all complete message bodies, such as `queue.audited/17`, in the given values. */
export function findBodies(...things: readonly unknown[]): readonly string[] {
  return [...new Set(JSON.stringify(things).match(bodyPattern))];
}

export function createBody(cell: Cell, n: number): string {
  return `${cell}/${n}`;
}

export function getCell(body: string): Cell {
  return body.slice(0, body.indexOf("/")) as Cell;
}

export function getMode(cell: Cell): Mode {
  return cell.slice(cell.indexOf(".") + 1) as Mode;
}

export function isFifo(cell: Cell): boolean {
  return /^fifo\b/.test(cell);
}

export function isTopic(cell: Cell): boolean {
  return /^(fifo-)?topic\b/.test(cell);
}

/** Whether the cell's queue is declared in the configuration. */
export function isDeclared(cell: Cell): boolean {
  return /^(direct|fifo-queue|fifo-direct)\b/.test(cell);
}

export function usesOnce(cell: Cell): boolean {
  return /^once\b/.test(cell);
}
