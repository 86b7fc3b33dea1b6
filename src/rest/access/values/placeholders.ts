import { hiddenValue } from "../../../api/syntax/diff-values.ts";
import { isClusterError } from "../../../base/errors.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import { specName } from "../../../model/object-name.ts";
import type { ClusterApi } from "../../backend/cluster-api.ts";
import { badRequest } from "../../http/http-error.ts";

/** Throws status 400 if a spec has the placeholder for a whole value, unless the service has such a value already. */
export async function refuseCopiedSpec(cluster: ClusterApi, spec: ServiceSpec): Promise<void> {
  if (!hasPlaceholder(spec)) return;
  const ref = specName(spec);
  const current = await cluster.getService({ ref }).catch((error: unknown) => {
    if (!isClusterError(error, "NOT_FOUND", "INVALID_ARGUMENT")) throw error;
  });
  if (!hasPlaceholder(current?.service?.spec)) throw placeholderError(`service ${ref}`);
}

/** Throws status 400 if the content of a new config or secret is the placeholder. */
export function refuseCopiedData(subject: string, data: Uint8Array): void {
  if (Buffer.from(hiddenValue).equals(data)) throw placeholderError(subject);
}

// Matches a JSON string that is the placeholder, or a variable with it, also in the nested JSON of a hook.
function hasPlaceholder(spec: ServiceSpec | null | undefined): boolean {
  return /["=]\(hidden\)\\?"/.test(JSON.stringify(spec ?? null));
}

function placeholderError(subject: string): Error {
  return badRequest(
    `${subject}: ${hiddenValue} stands for a value that Skep has not shown; put the real value in its place`,
  );
}
