import { expect, test } from "vitest";
import { connectorSchema } from "../../../core/config/schema/connector.ts";

test.for([
  { excludedDestinations: ["temp-queue://>"] },
  { staticallyIncludedDestinations: ["temp-topic://ID:us:1"] },
  { dynamicallyIncludedDestinations: ["temp-queue://>?forceDurable=true"] },
])("rejects %j and names the key to use", (lists) => {
  expect(connectorSchema.safeParse({ to: "eu", ...lists }).error?.issues).toMatchObject([
    { message: expect.stringContaining("bridgeTempDestinations") },
  ]);
});
