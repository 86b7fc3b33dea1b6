import { once } from "node:events";
import { PassThrough } from "node:stream";
import { ClusterError } from "../../../base/errors.ts";
import type { ResticAccess } from "./access.ts";
import { type BackupRequest, backupCommand } from "./backup-command.ts";
import { failedFor, resticError } from "./failure.ts";
import { Maintenance } from "./maintenance.ts";
import {
  currentKeyId,
  type Message,
  messageReader,
  parseSnapshotsInBatches,
  type Snapshot,
} from "./output.ts";
import { type Command, newPasswordFile } from "./process.ts";
import { RestoreErrors, type RestoreRequest, restoreArguments } from "./restore-command.ts";
import { type CallOptions, type ResticDeps, type ResticOptions, Runner } from "./runner.ts";

export interface BackupResult {
  /** Older restic versions report only the first 8 digits. */
  readonly snapshotId: string;
  readonly totalBytes: number;
  /** The number of files whose content was taken from the parent. */
  readonly unmodifiedFiles: number;
}

/** A longer list of snapshots or a larger dumped file is refused. */
const outputBytesMax = 1024 * 1024 * 1024;
const forgetBatchSize = 1000;

/**
 * Runs restic 0.14 or later. Each method first checks that the repository answers and is the expected one, and throws
 * the errors of `failure.ts`. Only `open` creates a repository.
 */
export class Restic {
  readonly maintenance: Maintenance;
  readonly #runner: Runner;

  constructor(options: ResticOptions, deps: ResticDeps) {
    this.#runner = new Runner(options, deps);
    this.maintenance = new Maintenance(this.#runner, options.folder);
  }

  /** Returns the repository's id. */
  identify(access: ResticAccess, { signal }: CallOptions): Promise<string> {
    return this.#runner.identify(access, signal);
  }

  /** Like `identify`, but creates the repository if there is none. */
  async open(access: ResticAccess, call: CallOptions): Promise<{ id: string; isNew: boolean }> {
    try {
      return { id: await this.identify(access, call), isNew: false };
    } catch (error) {
      if (!failedFor(error, "missing")) throw error;
    }
    await this.#runner.runShort(access, ["init"], call.signal);
    return { id: await this.identify(access, call), isNew: true };
  }

  /** Adds a key with this password unless there is one, and returns its id. It fails if the repository is read-only. */
  async ensureKey(access: ResticAccess, password: string, call: CallOptions): Promise<string> {
    const currentKey = async (): Promise<string> => {
      let json = "";
      const onOutput = (chunk: Buffer): void => {
        json += chunk;
      };
      const withNewPassword = { ...access, password: Buffer.from(password), keyId: "" };
      await this.#runner.runWithLock(
        withNewPassword,
        { args: ["key", "list", "--json"], onOutput },
        call,
      );
      return currentKeyId(json);
    };
    // Clear stale locks first. Otherwise `currentKey` would have to remove them with a password that may not work yet.
    await this.removeOwnLocks(access, call);
    try {
      return await currentKey();
    } catch (error) {
      if (!failedFor(error, "password")) throw error;
    }
    const args = ["key", "add", "--user=skep-nodes", `--new-password-file=${newPasswordFile}`];
    await this.#runner.runWithLock(access, { args, newPassword: password }, call);
    return await currentKey();
  }

  /**
   * Creates a snapshot under `access.host`. restic creates a snapshot even if it cannot read some files; such a partial
   * snapshot is removed and the call fails. If the removal fails too, the error has its id in `details.snapshotId`.
   */
  async backup(
    access: ResticAccess,
    request: BackupRequest,
    call: CallOptions,
  ): Promise<BackupResult> {
    await this.#runner.confirm(access, call.signal);
    let summary: Message = {};
    const onOutput = messageReader((message) => {
      if (message.message_type === "summary") summary = message;
      else if (message.message_type === "status") {
        request.onProgress?.(message.bytes_done ?? 0, message.total_bytes ?? 0);
      }
    });
    const command = { ...backupCommand(access, request), onOutput, mayBeIncomplete: true };
    const { code, errors } = await this.#runner.runWithLock(access, command, call);
    const { snapshot_id: snapshotId, total_bytes_processed = 0, files_unmodified = 0 } = summary;
    if (snapshotId === undefined)
      throw resticError("unknown", access.location, "it made no snapshot");
    if (code === 0 || request.liveFolder !== undefined)
      return { snapshotId, totalBytes: total_bytes_processed, unmodifiedFiles: files_unmodified };
    const error = resticError("incomplete", access.location, errors.split("\n")[0]);
    await this.forget(access, [snapshotId], { ...call, lockWaitMs: 60_000 }).catch((cause) => {
      const details = { ...error.details, snapshotId };
      throw new ClusterError(error.code, error.message, { details, cause });
    });
    throw error;
  }

  /**
   * Lists the snapshots, from any host, that have all of these tags, oldest first. Alternatively, selects them by
   * `ids`. Snapshots that restic cannot read are left out, so only `SnapshotCache` can prove that one is absent.
   */
  async snapshots(
    access: ResticAccess,
    tags: readonly string[],
    call: CallOptions,
    ids: readonly string[] = [],
  ): Promise<Snapshot[]> {
    const filter = tags.length > 0 ? [`--tag=${tags.join()}`] : [];
    const args = ["snapshots", "--json", ...filter, "--", ...ids];
    try {
      return await parseSnapshotsInBatches(Buffer.concat(await this.#output(access, args, call)));
    } catch (error) {
      // restic up to 0.19 skips an id that it cannot load. Later versions fail instead.
      if (ids.length === 0 || !failedFor(error, "no-snapshot", "damaged", "unknown")) throw error;
      const all = await this.snapshots(access, tags, call);
      return all.filter(({ id }) => ids.some((prefix) => id.startsWith(prefix)));
    }
  }

  /** Returns one file of a snapshot. */
  dump(
    access: ResticAccess,
    snapshotId: string,
    file: string,
    call: CallOptions,
  ): Promise<Buffer[]> {
    return this.#output(access, ["dump", "--", snapshotId, `/${file}`], call);
  }

  /** Streams a file from a snapshot, or a folder as a tar archive, with backpressure. */
  async *stream(
    access: ResticAccess,
    snapshotId: string,
    path: string,
    call: CallOptions,
  ): AsyncGenerator<Buffer> {
    const ended = new AbortController();
    const signal = AbortSignal.any([call.signal, ended.signal]);
    const output = new PassThrough().setMaxListeners(0);
    let deliveredBytes = 0;
    const command = (): Command => {
      let readBytes = 0;
      // On a retry, skip the bytes that the first attempt already delivered.
      const onOutput = (chunk: Buffer) => {
        const fresh = chunk.subarray(deliveredBytes - readBytes);
        readBytes += chunk.length;
        deliveredBytes += fresh.length;
        // Returning a promise pauses restic's output until the consumer has caught up.
        return output.write(fresh) || once(output, "drain", { signal });
      };
      return { args: ["dump", "--", snapshotId, `/${path}`], onOutput };
    };
    const done = this.#read(access, command, { ...call, signal }).then(
      () => output.end(),
      (error: Error) => output.destroy(signal.aborted ? signal.reason : error),
    );
    try {
      yield* output;
    } finally {
      ended.abort();
      await done;
    }
  }

  /** The type ("file", "dir", "symlink"…) and mode of a path in a snapshot. Reads only the path's parent folders. */
  async entry(
    access: ResticAccess,
    snapshotId: string,
    path: string,
    call: CallOptions,
  ): Promise<{ type: string; mode: number } | undefined> {
    let found: { type: string; mode: number } | undefined;
    const command = (): Command => ({
      args: ["ls", "--json", "--", snapshotId, `/${path}`],
      onOutput: messageReader(({ path: listed, type = "", mode = 0 }) => {
        if (listed === `/${path}`) found = { type, mode: mode & 0o777 };
      }),
    });
    await this.#read(access, command, call);
    return found;
  }

  /** Whether this restic can restore sparse files without filling their holes. */
  async supportsSparseRestore(access: ResticAccess, call: CallOptions): Promise<boolean> {
    return (await this.#minorVersion(access, call)) >= 15;
  }

  /** Restores and verifies a snapshot. Sparse files stay sparse with restic 0.15 or later. Does not fsync. */
  async restore(access: ResticAccess, request: RestoreRequest, call: CallOptions): Promise<void> {
    const args = restoreArguments(request, await this.#minorVersion(access, call));
    const onOutput = messageReader(({ bytes_restored = 0, total_bytes }) => {
      if (total_bytes !== undefined) request.onProgress?.(bytes_restored, total_bytes);
    });
    let errors = new RestoreErrors();
    const shouldStop = (line: string) => {
      errors.add(line);
      return false;
    };
    const command = (): Command => {
      errors = new RestoreErrors();
      return { args, onOutput, shouldStop };
    };
    await this.#read(access, command, call).catch((error: unknown) => {
      if (!request.onMetadataError || !errors.areAllAboutMetadata) throw error;
      request.onMetadataError(errors.first);
    });
  }

  /** Removes snapshots, and throws if one remains. Takes an exclusive lock, so it waits for all running backups. */
  async forget(
    access: ResticAccess,
    snapshotIds: readonly string[],
    call: CallOptions,
  ): Promise<void> {
    for (let start = 0; start < snapshotIds.length; start += forgetBatchSize) {
      await this.#runner.confirm(access, call.signal);
      const ids = snapshotIds.slice(start, start + forgetBatchSize);
      // If the server refuses, restic exits with 0 up to 0.18, and then with 3.
      const command = { args: ["forget", "--", ...ids], mayBeIncomplete: true };
      await this.#runner.runWithLock(access, command, call);
      const present = await this.maintenance.snapshotIds(access, call);
      if (present.some((id) => ids.some((prefix) => id.startsWith(prefix))))
        throw resticError("not-removed", access.location);
    }
  }

  /** Deletes data that no snapshot of any host references. Takes an exclusive lock. */
  async prune(access: ResticAccess, call: CallOptions): Promise<void> {
    await this.#runner.confirm(access, call.signal);
    await this.#runner.runWithLock(access, { args: ["prune", "--cleanup-cache"] }, call);
  }

  /** Removes locks left by this instance's killed commands. Methods that take a lock do this automatically. */
  removeOwnLocks(access: ResticAccess, { signal }: CallOptions): Promise<void> {
    return this.#runner.removeOwnLocks(access, signal);
  }

  // 14 for restic 0.14. Any other form of version counts as the newest.
  async #minorVersion(access: ResticAccess, { signal }: CallOptions): Promise<number> {
    const text = await this.#runner.runShort(access, ["version"], signal);
    return Number(/^restic 0\.(\d+)\./.exec(text)?.[1] ?? Infinity);
  }

  async #output(
    access: ResticAccess,
    args: readonly string[],
    call: CallOptions,
  ): Promise<Buffer[]> {
    let chunks: Buffer[] = [];
    const command = (): Command => {
      let bytes = 0;
      chunks = [];
      const onOutput = (chunk: Buffer): void => {
        bytes += chunk.length;
        if (bytes > outputBytesMax)
          throw resticError("unknown", access.location, "its output exceeds 1 GiB");
        chunks.push(chunk);
      };
      return { args, onOutput };
    };
    await this.#read(access, command, call);
    return chunks;
  }

  // Reads take no lock, so that a dead host's lock cannot delay a restore. A concurrent prune may then move the data
  // being read, so apparent damage is confirmed by a second read under a lock.
  async #read(access: ResticAccess, newCommand: () => Command, call: CallOptions): Promise<void> {
    await this.#runner.confirm(access, call.signal);
    const command = newCommand();
    try {
      await this.#runner.runWithWatchdog(
        access,
        { ...command, args: ["--no-lock", ...command.args] },
        call.signal,
      );
    } catch (error) {
      if (!failedFor(error, "damaged")) throw error;
      await this.#runner.runWithLock(access, newCommand(), call);
    }
  }
}
