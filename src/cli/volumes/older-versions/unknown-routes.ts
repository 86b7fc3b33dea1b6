import { type Addition, firstVersion } from "../../../api/syntax/older-versions/first-versions.ts";

import { hasReason, hasStatus } from "../../../client/routes/api-error.ts";

/** Awaits a call below /swarm/volumes, and explains the answer of a daemon that lacks the route. */
export function knowingVolumes<T>(call: Promise<T>): Promise<T> {
  return knowing(call, "the volumes of the cluster", "volumes");
}

/** The same for the routes that verify, fetch, and restore into another volume. */
export function knowingRestores<T>(call: Promise<T>): Promise<T> {
  return knowing(call, "this request", "restores");
}

/** The same for any route, which `addition` has brought. */
export async function knowing<T>(call: Promise<T>, what: string, addition: Addition): Promise<T> {
  try {
    return await call;
  } catch (error) {
    if (!hasReason(error, "unknown-route")) throw error;
    throw new Error(
      `this daemon does not know ${what}; that needs Skep ${firstVersion(addition)} or later on the managers`,
    );
  }
}

/** Resolves with undefined if the daemon lacks the route, or the leader the request. */
export async function unlessTooOld<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (hasReason(error, "unknown-route") || hasStatus(error, 501)) return undefined;
    throw error;
  }
}
