import { clientHeader } from "../api/wire/release.ts";
import { userAgentProduct } from "../api/wire/versions.ts";
import { field } from "../base/json-field.ts";
import { isOutdated, outdatedText } from "../base/version-skew.ts";
import { HttpError } from "./http/http-error.ts";

type Headers = Readonly<Record<string, string | undefined>>;

const nameLengthMax = 100;

/** Whether the request comes from the CLI or the console. */
export function isSkepClient(headers: Headers): boolean {
  return headers["user-agent"]?.startsWith(`${userAgentProduct}/`) === true;
}

/** Throws if a `skep` client states a version that is older than the previous release. */
export function checkClientVersion(headers: Headers): void {
  const [product, version = ""] = (headers["user-agent"] ?? "").split("/", 2);
  if (product === userAgentProduct && /^[\d.]{1,20}$/.test(version) && isOutdated(version))
    throw refusal(headers, version);
}

/**
 * Throws for the body of a deploy or rollback that only a client older than the previous release sends. Those clients
 * state no version, and would revert variables that they have not read.
 */
export function checkReleaseClient(headers: Headers, body: unknown): void {
  if (hasOutdatedForm(headers, body)) throw refusal(headers);
}

function hasOutdatedForm(headers: Headers, body: unknown): boolean {
  if (field(body, "Inputs")) return !field(body, "Revision");
  // The console and rollbacks name no compose files.
  const files = field(body, "Files");
  const isDeploy = Array.isArray(files) && files.length > 0;
  // Other programs may leave out the inputs too, but they name themselves.
  const isNamed = headers["user-agent"] !== undefined || headers[clientHeader] !== undefined;
  return isDeploy && !isNamed && Boolean(field(body, "Client"));
}

function refusal(headers: Headers, version?: string): HttpError {
  const name = (headers[clientHeader] ?? "").slice(0, nameLengthMax);
  const subject = name === "" ? "this skep client" : `the skep client of ${name}`;
  return new HttpError(400, `nothing was changed: ${outdatedText(subject, version)}`);
}
