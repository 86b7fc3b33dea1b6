import { readdir } from "node:fs/promises";
import { dirname } from "node:path";
import { withDeadline } from "../../base/async/deadline.ts";
import type { Clock } from "../../base/clock.ts";
import { errnoCode, invalidArgument, isClusterError } from "../../base/errors.ts";
import { probePath } from "../../base/user-paths/probe-path.ts";
import type { RepositorySpec } from "../../gen/skep/RepositorySpec.ts";
import type { Manager } from "../../manager/manager.ts";
import { ownerAccess } from "../../platform/backups/manager/repository/access.ts";
import { nodePassword } from "../../platform/backups/manager/repository/passwords.ts";
import { checkAccess, completeSpec } from "../../platform/backups/manager/repository/spec.ts";
import { parseLocation } from "../../platform/backups/restic/access.ts";
import type { Restic } from "../../platform/backups/restic/restic.ts";
import { catchUp } from "../cluster/backup.ts";

export interface SetDeps {
  readonly manager: Pick<Manager, "control" | "store">;
  readonly restic: Restic;
  readonly clock: Clock;
}

const lockWaitMs = 30_000;
/** An unreachable network file system would block forever. */
const folderTimeoutMs = 30_000;
const repositoryEntries = ["config", "data", "index", "keys", "locks", "snapshots"];

/**
 * Opens or creates the repository from this manager, and then lets the leader store it. Throws the errors of
 * `completeSpec`, `checkAccess` and restic; the setting is then unchanged.
 */
export async function setRepository(
  requested: RepositorySpec,
  signal: AbortSignal,
  { manager, restic, clock }: SetDeps,
): Promise<{ isNew: boolean; warnings: string[] }> {
  await catchUp(manager, clock);
  const view = manager.store.view();
  const { spec, secretIds } = completeSpec(view, requested);
  const access = ownerAccess(view, spec);
  checkAccess(access, "secret");
  const { location } = spec;
  const isFolder = parseLocation(location).kind === "folder";
  const warnings =
    isFolder && view.count("node") > 1
      ? [
          `${location} must be the same shared folder on every node, or backups fail on those that do not have it`,
        ]
      : [];
  if (isFolder)
    await withDeadline(clock, folderTimeoutMs, `reading ${location}`, checkFolder(location));
  const call = { signal, lockWaitMs };
  const { id, isNew } = await restic.open(access, call);
  // Nodes use a separate restic key, whose password is derived from the owner's.
  const password = await nodePassword(access.password, id);
  const nodeKeyId = await restic.ensureKey(access, password, call);
  await manager.control.setRepository({
    repository: { spec, id, nodePassword: password, nodeKeyId },
    secretIds,
  });
  return { isNew, warnings };
}

// Needed because restic would create any missing path, and would write into a folder that has unrelated files.
async function checkFolder(folder: string): Promise<void> {
  const entriesOf = (path: string): Promise<string[] | undefined> =>
    readdir(path).catch((error: unknown) => {
      if (errnoCode(error) === "ENOENT") return undefined;
      throw invalidArgument(
        `${path} is not a folder that can be read (${errnoCode(error)}): choose another location`,
      );
    });
  // Only checks that the file system responds. `entriesOf` reports all other errors.
  await probePath(folder).catch((error: unknown) => {
    if (isClusterError(error, "DEADLINE_EXCEEDED")) throw error;
  });
  const entries = await entriesOf(folder);
  if (entries === undefined && (await entriesOf(dirname(folder))) === undefined) {
    throw invalidArgument(
      `the folder ${dirname(folder)} does not exist on this manager: mount or create it first`,
    );
  }
  if (entries === undefined) return;
  const isRepository = entries.includes("keys");
  if (isRepository) return;
  // Ignore hidden files and file system metadata, such as lost+found.
  const other = entries.find(
    (name) => !/^[.#@]|^lost\+found$/.test(name) && !repositoryEntries.includes(name),
  );
  if (other !== undefined) {
    throw invalidArgument(
      `${folder} is no repository and has other files, such as ${other}: choose an empty folder`,
    );
  }
}
