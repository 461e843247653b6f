import { virtualDestinationSchema } from "../../core/config/schema/virtual-destination.ts";
import type { Draft, Settings } from "./draft.ts";
import type { Report } from "./report.ts";
import { copyAttributes, findProblem, readDestinations } from "./settings.ts";
import { findElements, readAttribute, type XmlElement } from "./xml.ts";

const types = ["compositeQueue", "compositeTopic", "virtualTopic", "mirroredQueue"];

export function importVirtualDestinations(
  { report, origins }: Draft,
  broker: XmlElement,
): Settings[] {
  return findElements(broker, ...types).flatMap((element) => {
    const isComposite = element.name.startsWith("composite");
    const source = readAttribute(element, "name") ?? (isComposite ? "" : ">");
    const entry = {
      [element.name]: source,
      ...copyAttributes(report, element, virtualDestinationSchema.shape, ["name"]),
      ...(isComposite && { forwardTo: readTargets(report, element) }),
    };
    // A composite with only some of its targets would discard messages, so it is all or nothing.
    const problem = findProblem(entry, virtualDestinationSchema);
    if (problem) {
      report.reject(element, problem);
      return [];
    }
    report.add(element, "carried", `virtual destination ${source}`);
    origins.set(entry, element);
    return [entry];
  });
}

function readTargets(report: Report, composite: XmlElement): unknown[] {
  const targets = findElements(composite, "forwardTo").flatMap(({ children }) => children);
  return targets.flatMap((target): unknown[] => {
    const selector = readAttribute(target, "selector");
    const destinations = [target, ...target.children.flatMap(({ children }) => children)].flatMap(
      readDestinations,
    );
    // The schema rejects an empty name, which rejects the composite.
    if (destinations.length === 0) return [""];
    report.addWhole(target, "carried", `forwardTo: ${destinations.join(", ")}`);
    return destinations.map((destination) => (selector ? { destination, selector } : destination));
  });
}
