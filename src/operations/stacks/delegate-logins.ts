import { setTimeout as sleep } from "node:timers/promises";
import type { ReleaseJson } from "../../api/wire/release.ts";
import { hasRegistryLogins, registryLogins } from "../../client/connection/registry-auth.ts";
import { hasStatus } from "../../client/routes/api-error.ts";
import { withRetry } from "../retry-request.ts";
import type { OperationSession } from "../session.ts";

const pollMs = 1_000;

/**
 * Temporarily delegates the user's registry credentials to the leader, so that nodes can pull these images. Resolves
 * with whether any were sent.
 */
export async function delegateRegistryLogins(
  session: OperationSession,
  stack: string,
  images: readonly string[],
): Promise<boolean> {
  const Logins = [...(await registryLogins(images))].map(([Image, RegistryAuth]) => ({
    Image,
    RegistryAuth,
  }));
  if (Logins.length === 0) return false;
  try {
    await withRetry(session, () => session.client.releases.delegateLogins(stack, { Logins }));
    return true;
  } catch (error) {
    // dockerd does not support this. Missing rights are reported by the deploy itself.
    if (hasStatus(error, 403, 404)) return false;
    throw error;
  }
}

/** Runs `wait`, and meanwhile resends the credentials if a newly elected leader lacks them. */
export async function withDelegatedLogins<T>(
  session: OperationSession,
  release: ReleaseJson,
  wait: () => Promise<T>,
): Promise<T> {
  const ended = new AbortController();
  // Ignore errors: `wait` reports an unreachable cluster.
  keepLoginsDelegated(session, release, ended.signal).catch(() => {});
  return await wait().finally(() => ended.abort());
}

export function imagesOf({ Services }: ReleaseJson): string[] {
  return Services.flatMap(({ Image, Action }) => (Action === "remove" ? [] : Image));
}

async function keepLoginsDelegated(
  session: OperationSession,
  release: ReleaseJson,
  signal: AbortSignal,
): Promise<void> {
  const { Stack } = release;
  let hasLogins = await hasRegistryLogins();
  while (hasLogins) {
    await sleep(pollMs, undefined, { signal });
    const current = await session.client.releases
      .inspect(Stack, String(release.Number), { brief: true })
      .catch(() => undefined);
    const leaderLacksLogins = current !== undefined && !current.HasLentLogins;
    if (leaderLacksLogins && !signal.aborted)
      hasLogins = await delegateRegistryLogins(session, Stack, imagesOf(release));
  }
}
