import { expect, test } from "vitest";
import { trackRouteWindows } from "./route-windows.ts";

test.for([
  { arrivals: 1, sends: 1, takeovers: 0, permitted: 0 },
  { arrivals: 1, sends: 0, takeovers: 1, permitted: 0 },
  { arrivals: 1, sends: 1, takeovers: 1, permitted: 1 },
  { arrivals: 1, sends: 1, takeovers: 2, permitted: 1 },
  { arrivals: 1, sends: 2, takeovers: 1, permitted: 1 },
  { arrivals: 3, sends: 2, takeovers: 1, permitted: 2 },
])(
  "$arrivals arrivals, $sends sends and $takeovers takeovers permit $permitted duplicates",
  ({ arrivals, sends, takeovers, permitted }) => {
    const windows = trackRouteWindows();
    for (let count = 0; count < arrivals; count += 1) windows.recordArrival("a-c", "m");
    for (let count = 0; count < sends; count += 1) windows.recordSend("a-c", "m", "origin");
    for (let count = 0; count < takeovers; count += 1)
      windows.recordTakeover("a-c", "origin", "d-c");
    expect(windows.listPermitted()).toEqual(Array(permitted).fill("m"));
  },
);

test("a takeover permits no duplicate for another bridge or another message", () => {
  const windows = trackRouteWindows();
  windows.recordArrival("a-c", "m");
  windows.recordSend("a-c", "m", "origin");
  windows.recordTakeover("b-c", "origin", "d-c");
  windows.recordTakeover("a-c", "other origin", "d-c");
  expect(windows.listPermitted()).toEqual([]);
});

test("the sends of a bridge that has regained its claim permit no duplicate", () => {
  const windows = trackRouteWindows();
  windows.recordArrival("a-c", "m");
  windows.recordTakeover("a-c", "origin", "b-c");
  windows.recordTakeover("b-c", "origin", "a-c");
  windows.recordSend("a-c", "m", "origin");
  expect(windows.listPermitted()).toEqual([]);
});
