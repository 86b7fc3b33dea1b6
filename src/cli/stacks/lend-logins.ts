import { setTimeout as sleep } from "node:timers/promises";
import type { ReleaseJson } from "../../api/wire/release.ts";
import { hasRegistryLogins, registryLogins } from "../../client/connection/registry-auth.ts";
import { hasStatus } from "../../client/routes/api-error.ts";
import { patiently } from "../patiently.ts";
import type { Session } from "../session.ts";

const lookMs = 1_000;

/** Lets the nodes pull these images with the user's logins for a while. Resolves with whether any was lent. */
export async function lendLogins(
  session: Session,
  stack: string,
  images: readonly string[],
): Promise<boolean> {
  const Logins = [...(await registryLogins(images))].map(([Image, RegistryAuth]) => ({
    Image,
    RegistryAuth,
  }));
  if (Logins.length === 0) return false;
  try {
    await patiently(session, () => session.client.releases.lendLogins(stack, { Logins }));
    return true;
  } catch (error) {
    // Docker and older managers take none. The deploy itself names the rights that its user lacks.
    if (hasStatus(error, 403, 404, 501)) return false;
    throw error;
  }
}

/** Runs `wait`, and lends the logins again if a new leader lacks them meanwhile. */
export async function whileLending<T>(
  session: Session,
  release: ReleaseJson,
  wait: () => Promise<T>,
): Promise<T> {
  const ended = new AbortController();
  // `wait` reports a cluster that does not answer.
  keepLent(session, release, ended.signal).catch(() => {});
  return await wait().finally(() => ended.abort());
}

export function imagesOf({ Services }: ReleaseJson): string[] {
  return Services.flatMap(({ Image, Action }) => (Action === "remove" ? [] : Image));
}

async function keepLent(
  session: Session,
  release: ReleaseJson,
  signal: AbortSignal,
): Promise<void> {
  const { Stack } = release;
  for (let hasLogins = await hasRegistryLogins(); hasLogins; ) {
    await sleep(lookMs, undefined, { signal });
    const present = await session.client.releases
      .inspect(Stack, String(release.Number), { brief: true })
      .catch(() => undefined);
    if (present !== undefined && !present.HasLentLogins && !signal.aborted)
      hasLogins = await lendLogins(session, Stack, imagesOf(release));
  }
}
