import { type Addition, firstVersion } from "../../../api/syntax/older-versions/first-versions.ts";

import { hasReason, hasStatus } from "../../../client/routes/api-error.ts";

/** Awaits a /swarm/volumes request. If the daemon lacks the route, throws an error that asks for an upgrade. */
export function requiringVolumeSupport<T>(call: Promise<T>): Promise<T> {
  return requiringSupport(call, "the volumes of the cluster", "volumes");
}

/** Like `requiringVolumeSupport`, for the verify, fetch and restore-into routes. */
export function requiringRestoreSupport<T>(call: Promise<T>): Promise<T> {
  return requiringSupport(call, "this request", "restores");
}

/** Like `requiringVolumeSupport`, for the routes that read a stale copy. */
export function requiringCopySupport<T>(call: Promise<T>): Promise<T> {
  return requiringSupport(call, "how to read a stale copy", "stale-copies");
}

/** Awaits a request, and turns "unknown route" into an error that names the first version with `feature`. */
export async function requiringSupport<T>(
  call: Promise<T>,
  what: string,
  feature: Addition,
): Promise<T> {
  try {
    return await call;
  } catch (error) {
    if (!hasReason(error, "unknown-route")) throw error;
    throw new Error(
      `this daemon does not know ${what}; that needs Skep ${firstVersion(feature)} or later on the managers`,
    );
  }
}

/** Resolves with undefined if the daemon or the leader does not support the request. */
export async function unlessTooOld<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (hasReason(error, "unknown-route") || hasStatus(error, 501)) return undefined;
    throw error;
  }
}
