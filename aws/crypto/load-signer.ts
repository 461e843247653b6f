import { GetParameterCommand, type SSMClient } from "@aws-sdk/client-ssm";
import type { Signer } from "../../core/message/message.ts";
import { createSigner } from "./keys.ts";

/** Reads this broker's private key from its SecureString parameter. */
export async function loadSigner(ssm: SSMClient, parameter: string): Promise<Signer> {
  const { Parameter } = await ssm.send(
    new GetParameterCommand({ Name: parameter, WithDecryption: true }),
  );
  if (!Parameter?.Value)
    throw new Error(
      `parameter ${parameter} holds no signing key: deploy the stack again to create one`,
    );
  return createSigner(Parameter.Value);
}
