import { once } from "node:events";
import { PassThrough } from "node:stream";
import { anySignal } from "../async/any-signal.ts";
import { ClusterError } from "../errors.ts";
import type { ResticAccess } from "./access.ts";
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
import { type CallOptions, type ResticDeps, type ResticOptions, Runner } from "./runner.ts";

export type OnProgress = (doneBytes: number, totalBytes: number) => void;

export interface BackupRequest {
  /** Entries of a folder, which are "/ENTRY" in the snapshot; or one file, whose content may be requested again. */
  readonly source:
    | { readonly folder: string; readonly entries: readonly string[] }
    | { readonly file: string; readonly content: () => AsyncIterable<Uint8Array> };
  /** They must not contain commas. */
  readonly tags: readonly string[];
  /** The time that the snapshot gets, in whole seconds. */
  readonly timeMs?: number;
  /** A file whose path, inode, size and mtime are the same in this snapshot is not read. Without it, all are read. */
  readonly parentId?: string | undefined;
  readonly onProgress?: OnProgress;
}

export interface BackupResult {
  /** Older versions give only the first 8 digits. */
  readonly snapshotId: string;
  readonly totalBytes: number;
  /** The number of files whose content was taken from the parent. */
  readonly unmodifiedFiles: number;
}

export interface RestoreRequest {
  readonly snapshotId: string;
  /** The folder that gets the snapshot's entries. */
  readonly target: string;
  /** restic reports the progress of a restore from 0.16 on. */
  readonly onProgress?: OnProgress;
}

/** A longer list of snapshots or a larger dumped file is refused. */
const outputBytesMax = 1024 * 1024 * 1024;
const forgottenAtOnceMax = 1000;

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
    await this.#runner.briefly(access, ["init"], call.signal);
    return { id: await this.identify(access, call), isNew: true };
  }

  /** Adds a key with this password unless there is one, and returns its id. It fails if the repository is read-only. */
  async ensureKey(access: ResticAccess, password: string, call: CallOptions): Promise<string> {
    const currentKey = async (): Promise<string> => {
      let json = "";
      const onOutput = (chunk: Buffer): void => {
        json += chunk;
      };
      const own = { ...access, password: Buffer.from(password), keyId: "" };
      await this.#runner.locking(own, { args: ["key", "list", "--json"], onOutput }, call);
      return currentKeyId(json);
    };
    // Afterwards no lock is left that `currentKey` would have to remove with a password that may not exist.
    await this.removeOwnLocks(access, call);
    try {
      return await currentKey();
    } catch (error) {
      if (!failedFor(error, "password")) throw error;
    }
    const args = ["key", "add", "--user=skep-nodes", `--new-password-file=${newPasswordFile}`];
    await this.#runner.locking(access, { args, newPassword: password }, call);
    return await currentKey();
  }

  /**
   * Makes a snapshot with the host of `access`. If restic cannot read some files, it makes one nevertheless. That one
   * is removed again and the call fails; if it cannot be removed, the error's `details.snapshotId` names it.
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
    const command = { ...backupCommand(access, request), onOutput };
    const { code, errors } = await this.#runner.locking(access, command, call);
    const { snapshot_id: snapshotId, total_bytes_processed = 0, files_unmodified = 0 } = summary;
    if (snapshotId === undefined)
      throw resticError("unknown", access.location, "it made no snapshot");
    if (code === 0)
      return { snapshotId, totalBytes: total_bytes_processed, unmodifiedFiles: files_unmodified };
    const error = resticError("incomplete", access.location, errors.split("\n")[0]);
    await this.forget(access, [snapshotId], { ...call, lockWaitMs: 60_000 }).catch((cause) => {
      const details = { ...error.details, snapshotId };
      throw new ClusterError(error.code, error.message, { details, cause });
    });
    throw error;
  }

  /** The snapshots of all hosts that have all of these tags, oldest first. With `ids` instead, only those are read. */
  async snapshots(
    access: ResticAccess,
    tags: readonly string[],
    call: CallOptions,
    ids: readonly string[] = [],
  ): Promise<Snapshot[]> {
    const filter = tags.length > 0 ? [`--tag=${tags.join()}`] : [];
    const chunks = await this.#output(
      access,
      ["snapshots", "--json", ...filter, "--", ...ids],
      call,
    );
    return await parseSnapshotsInBatches(Buffer.concat(chunks));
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

  /** Reads a file of a snapshot, or a folder as a tar archive, no faster than the caller takes it. */
  async *stream(
    access: ResticAccess,
    snapshotId: string,
    path: string,
    call: CallOptions,
  ): AsyncGenerator<Buffer> {
    const ended = new AbortController();
    const signal = anySignal(call.signal, ended.signal);
    const output = new PassThrough().setMaxListeners(0);
    let passedBytes = 0;
    const command = (): Command => {
      let readBytes = 0;
      // A second attempt begins with what the first has passed on.
      const onOutput = (chunk: Buffer) => {
        const fresh = chunk.subarray(passedBytes - readBytes);
        readBytes += chunk.length;
        passedBytes += fresh.length;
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

  /** What a snapshot has at a path: "file", "dir", "symlink" and so on. Only the folders on the way are read. */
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
  async restoresHoles(access: ResticAccess, { signal }: CallOptions): Promise<boolean> {
    return !/^restic 0\.14\./.test(await this.#runner.briefly(access, ["version"], signal));
  }

  /** Restores and verifies a snapshot, with its holes from restic 0.15 on. It does not sync the files. */
  async restore(access: ResticAccess, request: RestoreRequest, call: CallOptions): Promise<void> {
    const sparse = (await this.restoresHoles(access, call)) ? ["--sparse"] : [];
    const onOutput = messageReader(({ bytes_restored = 0, total_bytes }) => {
      if (total_bytes !== undefined) request.onProgress?.(bytes_restored, total_bytes);
    });
    const args = [
      "restore",
      "--json",
      "--verify",
      ...sparse,
      `--target=${request.target}`,
      "--",
      request.snapshotId,
    ];
    await this.#read(access, () => ({ args, onOutput }), call);
  }

  /** Removes snapshots. It needs the repository for itself, so it waits for all running backups. */
  async forget(
    access: ResticAccess,
    snapshotIds: readonly string[],
    call: CallOptions,
  ): Promise<void> {
    for (let at = 0; at < snapshotIds.length; at += forgottenAtOnceMax) {
      await this.#runner.confirm(access, call.signal);
      const args = ["forget", "--", ...snapshotIds.slice(at, at + forgottenAtOnceMax)];
      await this.#runner.locking(access, { args }, call);
    }
  }

  /** Deletes the data that no snapshot of any host needs. It needs the repository for itself, too. */
  async prune(access: ResticAccess, call: CallOptions): Promise<void> {
    await this.#runner.confirm(access, call.signal);
    await this.#runner.locking(access, { args: ["prune", "--cleanup-cache"] }, call);
  }

  /** Removes the locks of this folder's killed commands. The methods that lock do so by themselves. */
  removeOwnLocks(access: ResticAccess, { signal }: CallOptions): Promise<void> {
    return this.#runner.removeOwnLocks(access, signal);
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

  // Reading takes no lock, so a dead host's lock cannot delay a restore. But a prune may then move the data that is
  // being read, so damage only counts when it is also found under a lock.
  async #read(access: ResticAccess, newCommand: () => Command, call: CallOptions): Promise<void> {
    await this.#runner.confirm(access, call.signal);
    const command = newCommand();
    try {
      await this.#runner.watched(
        access,
        { ...command, args: ["--no-lock", ...command.args] },
        call.signal,
      );
    } catch (error) {
      if (!failedFor(error, "damaged")) throw error;
      await this.#runner.locking(access, newCommand(), call);
    }
  }
}

function backupCommand({ host }: ResticAccess, request: BackupRequest): Command {
  const { source, tags, timeMs, parentId } = request;
  const time = timeMs === undefined ? "" : new Date(timeMs).toISOString();
  const args = [
    ...["backup", "--json", `--host=${host}`, ...tags.map((tag) => `--tag=${tag}`)],
    ...(time === "" ? [] : [`--time=${time.slice(0, 10)} ${time.slice(11, 19)}`]),
    // restic's own choice of a parent goes by path and time, and might be the snapshot of another volume.
    ...(parentId === undefined ? ["--force"] : [`--parent=${parentId}`, "--ignore-ctime"]),
  ];
  return "folder" in source
    ? { args: [...args, "--", ...source.entries], cwd: source.folder }
    : { args: [...args, "--stdin", `--stdin-filename=${source.file}`], input: source.content };
}
