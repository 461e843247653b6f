import {
  type ConnectionContext,
  createDestinationChecker,
  createTypoChecker,
} from "../../client/internal.ts";
import { describeUnknownScheme } from "../../core/config/typos.ts";
import type { Destination } from "../../core/destination/destination.ts";

export type NameChecker = (destination: Destination, use: "send" | "consume") => void;

/** Reports each address that is probably mistyped, once. The link attaches all the same. */
export function createNameChecker({ config, onProblem }: ConnectionContext): NameChecker {
  const reportScheme = createDestinationChecker(onProblem);
  const checkTypos = createTypoChecker(config, onProblem, "consumer");
  return (destination, use) => {
    if (describeUnknownScheme(destination.name)) reportScheme(destination.name);
    // The gateway's client checks the names that it sends to.
    if (use === "consume") checkTypos(destination);
  };
}
