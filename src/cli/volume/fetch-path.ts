import { spawn } from "node:child_process";
import { once } from "node:events";
import { lstat, mkdir, mkdtemp, rm, stat, writeFile } from "node:fs/promises";
import { dirname, join, posix } from "node:path";
import type { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { type FetchedJson, fetchedHeader } from "../../api/wire/volume-backup.ts";
import { syncAndRename } from "../../base/atomic-file.ts";
import { ClusterError, errnoCode, errorMessage } from "../../base/errors.ts";
import { checkFlagFile } from "../../base/flag-file.ts";
import { shortBackupId } from "../../client/text/units.ts";
import { timeText } from "../../client/text/volume-texts.ts";
import type { Session } from "../session.ts";
import { parseBackupChoice } from "./backup-choice.ts";

export interface FetchRequest {
  readonly volume: string;
  readonly path: string;
  /** A new name, a folder that exists, or "-" for standard output. */
  readonly destination: string;
  readonly at?: string;
}

/** Runs `volume fetch`. The result is created atomically and never overwrites an existing path. */
export async function fetchPath(
  session: Session,
  { volume, path, destination, at }: FetchRequest,
): Promise<void> {
  const query = { path, at: at === undefined ? undefined : parseBackupChoice(at, session.now()) };
  const names = posix.resolve("/", path).split("/").filter(Boolean);
  const target =
    destination === "-" ? undefined : await resolveTarget(destination, names.at(-1) ?? volume);
  const response = await session.client.backups.fetch(volume, {
    ...query,
    signal: session.interrupted,
  });
  const fetched = JSON.parse(String(response.headers[fetchedHeader.toLowerCase()])) as FetchedJson;
  try {
    if (target === undefined) return await pipeline(response, process.stdout, { end: false });
    // The entries of a folder's archive start with "_data/PATH", which is stripped.
    await save(response, fetched, target, names.length + 1);
  } catch (cause) {
    response.destroy();
    const reason =
      errnoCode(cause) === "ECONNRESET" && !session.interrupted.aborted
        ? `the transfer broke off; "skep volume verify ${volume}" shows whether the backup is damaged`
        : errorMessage(cause);
    throw new Error(`${path} was not fetched: ${reason}`, { cause });
  }
  session.print(
    `Wrote ${target} from backup ${shortBackupId(fetched.ID)} of ${timeText(fetched.Time)}.`,
  );
}

async function resolveTarget(destination: string, name: string): Promise<string> {
  const isFolder =
    destination.endsWith("/") || (await stat(destination).catch(() => undefined))?.isDirectory();
  const target = isFolder ? join(destination, name) : destination;
  if (await lstat(target).then(Boolean, () => false)) {
    throw new ClusterError("ALREADY_EXISTS", `${target} already exists: give another destination`);
  }
  await checkFlagFile("<destination>", target, "written");
  return target;
}

async function save(
  content: Readable,
  { Folder, Mode }: FetchedJson,
  target: string,
  stripComponents: number,
): Promise<void> {
  const tempFolder = await mkdtemp(join(dirname(target), ".skep-fetch-"));
  const tempPath = join(tempFolder, "draft");
  try {
    if (Folder) {
      await mkdir(tempPath, { mode: Mode | 0o700 });
      await unpack(content, tempPath, stripComponents);
    } else await writeFile(tempPath, content, { mode: Mode | 0o400 });
    await syncAndRename(tempPath, target);
  } finally {
    await rm(tempFolder, { recursive: true, force: true });
  }
}

// Discards owners and permissions. They are container-controlled, and must not create setuid programs when root runs
// this.
async function unpack(archive: Readable, folder: string, stripComponents: number): Promise<void> {
  const args = [
    "-xf",
    "-",
    "--no-same-owner",
    "--no-same-permissions",
    `--strip-components=${stripComponents}`,
  ];
  const tar = spawn("tar", args, { cwd: folder, stdio: ["pipe", "ignore", "pipe"] });
  await once(tar, "spawn");
  const sent = pipeline(archive, tar.stdin).catch((error: unknown) => error);
  const [failure, stderr, [code]] = await Promise.all([sent, text(tar.stderr), once(tar, "close")]);
  // A broken download explains more than tar's message. tar may even succeed on a truncated archive.
  const isTruncated = code === 0 && !archive.readableEnded;
  if (errnoCode(failure) === "ECONNRESET" || isTruncated) throw failure;
  if (code !== 0) throw new Error(stderr.split("\n")[0]);
}
