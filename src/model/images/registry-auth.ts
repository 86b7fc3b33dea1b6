import { ClusterError } from "../../base/errors.ts";

/** Credentials for one registry (Docker API v1.50, AuthConfig). */
export interface RegistryAuth {
  readonly username: string;
  readonly password: string;
  readonly identityToken: string;
  /** A bearer token for the registry itself, which needs no token server. */
  readonly registryToken?: string;
  readonly serverAddress: string;
}

/**
 * Decodes Docker's X-Registry-Auth header, which is JSON in base64 or base64url. Returns undefined when there are no
 * credentials in it. Throws INVALID_ARGUMENT when it is malformed.
 */
export function parseRegistryAuth(header: string | undefined): RegistryAuth | undefined {
  if (header === undefined || header === "") return undefined;
  let value: unknown;
  try {
    value = JSON.parse(Buffer.from(header, "base64url").toString("utf8"));
  } catch (cause) {
    throw invalid("not base64url JSON", { cause });
  }
  // Some clients send the JSON null when they have no credentials.
  if (value === null) return undefined;
  if (typeof value !== "object") throw invalid("not a JSON object");
  // Go ignores the case of keys, and docker-py sends "Username" when a credential helper has answered.
  const fields = new Map<string, unknown>(
    Object.entries(value).map(([key, field]) => [key.toLowerCase(), field]),
  );
  const text = (name: string): string => {
    const field = fields.get(name);
    return typeof field === "string" ? field : "";
  };
  const auth = {
    username: text("username"),
    password: text("password"),
    identityToken: text("identitytoken"),
    serverAddress: text("serveraddress"),
  };
  const registryToken = text("registrytoken");
  if (registryToken !== "") return { ...auth, registryToken };
  return auth.username === "" && auth.identityToken === "" ? undefined : auth;
}

function invalid(reason: string, options?: ErrorOptions): ClusterError {
  return new ClusterError("INVALID_ARGUMENT", `invalid X-Registry-Auth header: ${reason}`, options);
}
