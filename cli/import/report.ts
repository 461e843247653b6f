import { explainUnsupported } from "./reasons.ts";
import { listElements, type XmlElement, type XmlNode } from "./xml.ts";

export type ImportStatus = "carried" | "changed" | "unsupported";

export interface ReportEntry {
  readonly file: string;
  readonly line: number;
  /** An element's name, or `element@attribute`. */
  readonly element: string;
  readonly status: ImportStatus;
  readonly reason: string;
}

/** Records what happened to each node. An element that nothing read is reported as unsupported. */
export class Report {
  readonly #notes = new Map<XmlNode, Map<string, ImportStatus>>();
  readonly #wholeElements = new Set<XmlNode>();

  add(node: XmlNode, status: ImportStatus, reason: string): void {
    this.#notes.set(node, (this.#notes.get(node) ?? new Map()).set(reason, status));
  }

  /** Reports an element as left out, and withdraws what was recorded about its content. */
  reject(element: XmlElement, reason: string): void {
    for (const inner of listElements(element))
      for (const node of [inner, ...inner.attributes]) this.#notes.delete(node);
    this.add(element, "unsupported", reason);
  }

  /** Lists the entries in file order. An entry for a whole element also covers its content. */
  list(element: XmlElement): ReportEntry[] {
    if (!this.#wasRead(element)) {
      const isList = ["plugins", "networkConnectors"].includes(element.name);
      if (isList) return element.children.flatMap((child) => this.list(child));
      const { file, line, name } = element;
      return [
        { file, line, element: name, status: "unsupported", reason: explainUnsupported(name) },
      ];
    }
    const own = this.#listNotes(element, element.name);
    if (this.#wasRejected(element) || this.#wholeElements.has(element)) return own;
    return [
      ...own,
      ...element.attributes.flatMap((node) =>
        this.#listNotes(node, `${element.name}@${node.name}`),
      ),
      ...element.children.flatMap((child) => this.list(child)),
    ];
  }

  /** Like `add`, for a node whose content needs no entries of its own. */
  addWhole(node: XmlNode, status: ImportStatus, reason: string): void {
    this.#wholeElements.add(node);
    this.add(node, status, reason);
  }

  #wasRejected(element: XmlElement): boolean {
    const notes = this.#notes.get(element);
    return notes !== undefined && [...notes.values()].every((status) => status === "unsupported");
  }

  #wasRead(element: XmlElement): boolean {
    return (
      [element, ...element.attributes].some((node) => this.#notes.has(node)) ||
      element.children.some((child) => this.#wasRead(child))
    );
  }

  #listNotes(node: XmlNode, element: string): ReportEntry[] {
    const { file, line } = node;
    const notes = [...(this.#notes.get(node) ?? [])];
    return notes.map(([reason, status]) => ({ file, line, element, status, reason }));
  }
}
