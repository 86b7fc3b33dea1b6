import { type ClusterError, failedPrecondition } from "../../../base/errors.ts";
import type { Copies } from "./copies.ts";

/**
 * Runs a write by the daemon to these volumes, as for `docker cp`. A volume is sealed before the final pass of a move,
 * which waits for the write, so `interrupt` must abort it. Throws FAILED_PRECONDITION if a volume is or becomes sealed,
 * because the written data would be left behind in the old copy.
 */
export async function whileUnsealed(
  copies: Pick<Copies, "activeCopy" | "hold" | "onChange" | "refresh">,
  names: readonly string[],
  { write, interrupt }: { readonly write: () => Promise<void>; readonly interrupt: () => void },
): Promise<void> {
  const findSealed = () => names.find((name) => copies.activeCopy(name)?.isSealed);
  let sealed = findSealed();
  if (sealed !== undefined) throw sealedError(sealed);
  const ids = names.flatMap((name) => copies.activeCopy(name)?.id ?? []);
  const unwatch = copies.onChange(() => {
    sealed ??= findSealed();
    if (sealed !== undefined) interrupt();
  });
  const releases = ids.map((id) => copies.hold(id, { writes: true }));
  try {
    await write();
    // The release below then reports the files, so that a deploy which follows does not take a volume for empty.
    await copies.refresh(names);
  } catch (error) {
    if (sealed === undefined) throw error;
  } finally {
    unwatch();
    for (const release of releases) release();
  }
  if (sealed !== undefined) throw sealedError(sealed);
}

function sealedError(name: string): ClusterError {
  return failedPrecondition(
    `volume ${name} is being moved or replaced: copy the files again when "skep volume ls --cluster" shows it as ready`,
  );
}
