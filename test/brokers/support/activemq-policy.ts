import { permissivePolicy } from "../../support/base-policy.ts";

/**
 * ActiveMQ's defaults, for the tests that expect its behaviour. Its broker redelivers at once and
 * without a limit. The delay of later redeliveries only spares the emulators.
 */
export const activeMqPolicy = {
  ...permissivePolicy,
  redeliveryPolicy: { maximumRedeliveries: -1, initialRedeliveryDelay: 0, redeliveryDelay: 1_000 },
} as const;
