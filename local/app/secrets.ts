import { randomBytes } from "node:crypto";
import { ServiceError } from "../http/service-error.ts";
import type { Warnings } from "../output/warnings.ts";
import { buildArn, type CreatedResource, type StackContext } from "../resources/resource-type.ts";
import type { Creators, ResolvedResource } from "./app-resource.ts";

interface SecretProperties {
  readonly Name?: string;
  readonly SecretString?: string;
  readonly GenerateSecretString?: {
    readonly SecretStringTemplate?: string;
    readonly GenerateStringKey?: string;
    readonly PasswordLength?: number;
  };
  readonly ReplicaRegions?: readonly { readonly Region: string }[];
}

const arnPrefix = /^arn:.*:secret:/;
/** AWS ends a secret's ARN with six random characters. The IAM check assumes these. */
const arnSuffix = "-AbCdEf";
const anySuffix = /-[a-z\d]{6}$/i;
/** Captures the secret's ARN or name, and the key in its JSON. */
const dynamicReference =
  /\{\{resolve:secretsmanager:((?:arn:(?:[^:}]*:){5})?[^:}]+)(?::[^:}]*:([^:}]*))?[^}]*\}\}/g;

/** Holds an app's secrets, and the values that the user has set. */
export class AppSecrets {
  readonly creators: Creators = {
    "AWS::SecretsManager::Secret": (secret, context) => this.#add(secret, context),
    "AWS::SecretsManager::ResourcePolicy": () => undefined,
  };
  /** By name, and then by region. */
  readonly #values = new Map<string, Map<string, string>>();
  /** By construct path or name. */
  readonly #overrides: ReadonlyMap<string, string>;
  readonly #pathsAndNames = new Set<string>();
  readonly #warnings: Warnings;

  constructor(overrides: Readonly<Record<string, string>>, warnings: Warnings) {
    this.#warnings = warnings;
    this.#overrides = new Map(Object.entries(overrides));
  }

  /** Each is the name of an imported secret, or a mistyped path. */
  listUnmatchedOverrides(): string[] {
    return [...this.#overrides.keys()].filter((key) => !this.#pathsAndNames.has(key));
  }

  getSecretValue(request: unknown, region: string): object {
    const id = String(Object(request).SecretId);
    const secret = this.#find(id, region);
    if (secret) return { ...secret, VersionId: "0".repeat(32), VersionStages: ["AWSCURRENT"] };
    throw new ServiceError(
      "ResourceNotFoundException",
      this.#explainMissing(this.#toName(id), region),
    );
  }

  /** Replaces CloudFormation's dynamic references to known secrets, inside JSON strings. */
  resolveReferences(json: string, region: string): string {
    return json.replaceAll(dynamicReference, (reference, id: string, key: string | undefined) => {
      const text = this.#find(id, region)?.SecretString;
      const value = key ? readKey(text, key) : text;
      return value === undefined ? reference : JSON.stringify(String(value)).slice(1, -1);
    });
  }

  #add(secret: ResolvedResource<SecretProperties>, context: StackContext): CreatedResource {
    const { properties, path, logicalId } = secret;
    // The CDK's `secretName` expects exactly one hyphen in a generated name. As on AWS, the name
    // must not end like a complete ARN.
    const stack = context.stackName.replaceAll("-", "");
    const generatedName = `${logicalId}-${stack}`.replace(anySuffix, "$&0");
    const { Name = generatedName, ReplicaRegions = [] } = properties;
    const value = this.#overrides.get(path) ?? createValue(properties);
    const copies = this.#values.get(Name) ?? new Map<string, string>();
    for (const region of [context.region, ...ReplicaRegions.map(({ Region }) => Region)])
      copies.set(region, value);
    this.#values.set(Name, copies);
    this.#pathsAndNames.add(path).add(Name);
    const arn = toSecretArn(Name, context.region);
    return { ref: arn, attributes: { Id: arn } };
  }

  /** @param id A name, or an ARN with or without its suffix. */
  #find(id: string, region: string): Record<"ARN" | "Name" | "SecretString", string> | undefined {
    const Name = this.#toName(id);
    const copies = this.#values.get(Name);
    const SecretString = this.#overrides.get(Name) ?? copies?.get(region);
    if (SecretString === undefined) return undefined;
    // The user's value can stand for a copy that was created outside the app.
    if (copies && !copies.has(region)) this.#warnings.warn(this.#explainMissing(Name, region));
    if (Name !== toSecretName(id))
      this.#warnings.warn(
        `AWS may not find the secret ${Name} by a partial ARN, because its name ends like an ` +
          "ARN's suffix. Use the name or the complete ARN",
      );
    return { ARN: toSecretArn(Name, region), Name, SecretString };
  }

  /**
   * Returns the name of the secret that a name or ARN identifies. A name such as `db-secret` ends
   * like an ARN's random suffix, so a known name is tried before that suffix is removed.
   */
  #toName(id: string): string {
    const name = id.replace(arnPrefix, "");
    return this.#values.has(name) || this.#overrides.has(name) ? name : toSecretName(id);
  }

  #explainMissing(name: string, region: string): string {
    return this.#values.has(name)
      ? `The secret ${name} has no replica in ${region}. Add that region to its replicaRegions`
      : `The app creates no secret ${name} in ${region}. Set its value with --secret NAME=VALUE, or the option secrets`;
  }
}

function createValue({ SecretString, GenerateSecretString = {} }: SecretProperties): string {
  const {
    SecretStringTemplate,
    GenerateStringKey = "",
    PasswordLength = 32,
  } = GenerateSecretString;
  const password = randomBytes(PasswordLength).toString("hex").slice(PasswordLength);
  if (!SecretStringTemplate) return SecretString ?? password;
  return JSON.stringify({ ...JSON.parse(SecretStringTemplate), [GenerateStringKey]: password });
}

function readKey(json: string | undefined, key: string): unknown {
  try {
    return JSON.parse(json ?? "")[key];
  } catch {
    return undefined;
  }
}

function toSecretName(id: string): string {
  return id.startsWith("arn:") ? id.replace(arnPrefix, "").replace(anySuffix, "") : id;
}

/** Returns the secret's complete ARN in `region`, even if `id` is an ARN of another region. */
export function toSecretArn(id: string, region: string): string {
  return buildArn("secretsmanager", region, `secret:${toSecretName(id)}${arnSuffix}`);
}
