import { expect, test } from "vitest";
import { createHistory } from "./history.ts";

/** Each delivery is `reader body`, and a body's first letter is its group. */
test.for([
  { name: "accepts the send order", deliveries: ["r a1", "r a2", "r a3"], overtakes: [] },
  { name: "accepts a repeat", deliveries: ["r a1", "r a2", "r a1", "r a3"], overtakes: [] },
  { name: "keeps groups apart", deliveries: ["r b1", "r a1"], overtakes: [] },
  { name: "keeps readers apart", deliveries: ["r a1", "r a2", "s a1"], overtakes: [] },
  {
    name: "reports each message that was overtaken",
    deliveries: ["r a3", "r a1", "r a2"],
    overtakes: ["a3 overtook a1 at r", "a3 overtook a2 at r"],
  },
])("the order check $name", ({ deliveries, overtakes }) => {
  const history = createHistory({ sent: () => {}, received: () => {} });
  for (const body of ["a1", "a2", "a3", "b1"]) history.sent(body, body.charAt(0), ["r", "s"]);
  for (const [reader = "", body = ""] of deliveries.map((delivery) => delivery.split(" ")))
    history.delivered(reader, body);
  expect(history.overtakes).toEqual(overtakes);
});
