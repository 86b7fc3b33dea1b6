import { stat } from "node:fs/promises";
import { basename, dirname, join, posix, resolve } from "node:path";
import { Readable } from "node:stream";
import { json } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import type { Command } from "commander";
import { errnoCode, invalidArgument } from "../../base/errors.ts";
import { hasReason, isNotFound } from "../../client/routes/api-error.ts";
import { invalid } from "../../project/values/values.ts";
import { relayRun } from "../exec/relay-run.ts";
import { type ProjectFlags, withProjectFlags } from "../project/open-project.ts";
import { fullVolumeNames, type NameUse } from "../project/short-names.ts";
import type { OpenSession, Session } from "../session.ts";
import { CopyProgress } from "./copy-progress.ts";
import { packPath, sizeOfPath } from "./pack-path.ts";
import { parseCopy } from "./remove-volumes.ts";
import { unpackTo } from "./unpack-to.ts";

interface CopyFlags extends ProjectFlags {
  readonly copy?: string;
  readonly node?: string;
  readonly quiet?: boolean;
}

/** The source or target of a copy: the path as typed, and its file type. */
export interface CopyEndpoint {
  readonly path: string;
  readonly kind: "file" | "folder" | "missing";
}

type VolumeRequest = (action: string, path: string, input?: Readable) => AsyncIterable<Buffer>;

/** Adds `skep volume cp`. */
export function addVolumeCopy(volume: Command, open: OpenSession): void {
  const command = volume
    .command("cp")
    .description("Copy files between this machine and a volume on any node, or between two volumes")
    .argument("<source>", "VOLUME:PATH, a local path, or - for a tar archive on standard input")
    .argument("<target>", "a local path, VOLUME:PATH, or - for a tar archive on standard output")
    .option("--copy <id>", "read this stale copy of the source volume, on whichever node it is")
    .option("--node <node>", "which node's volume, if several nodes have a volume of that name")
    .option("-q, --quiet", "do not show progress");
  withProjectFlags(command, { hasFileLetter: false }).action(
    (source: string, target: string, flags: CopyFlags) => copy(open, source, target, flags),
  );
}

/** Whether the source goes into the target under its own name, as with `cp -r`, rather than becoming the target. */
export function goesInside(source: CopyEndpoint, target: CopyEndpoint): boolean {
  if (source.kind === "missing") throw new Error(`${source.path} does not exist`);
  if (source.kind === "folder" && target.kind === "file")
    throw new Error(
      `${target.path} is a file, so the folder ${source.path} cannot be copied there`,
    );
  const targetNamesFolder = /\/\.?$/.test(target.path); // Ends in "/" or "/.".
  if (source.kind === "file" && target.kind !== "folder" && targetNamesFolder)
    throw new Error(`there is no folder ${target.path}`);
  // A source that ends in "." or "..", or is a root, has no name of its own: only its content is copied.
  return target.kind === "folder" && !/(^|\/)\.\.?\/?$|(^|:)\/+$/.test(source.path);
}

async function copy(open: OpenSession, from: string, to: string, flags: CopyFlags): Promise<void> {
  // Matches VOLUME:PATH. Undefined for a local path.
  const [sourceMatch, targetMatch] = [from, to].map(
    (text) => /^(\w[\w.@-]*):\/*(.*)$/s.exec(text) ?? undefined,
  );
  const copyId = parseCopy(flags.copy);
  if (copyId !== undefined && !sourceMatch)
    throw invalid(
      "--copy",
      copyId,
      "given with VOLUME:PATH as the source, because a stale copy is only read",
    );
  const session = open();
  const progress = new CopyProgress(flags.quiet ?? false);
  const statRemote = async (
    [, name = "", subpath]: string[],
    use: NameUse,
    copy?: string,
  ): Promise<Remote> => {
    const [volume = name] = await fullVolumeNames(open, [name], flags, use);
    const request = volumeRequester(session, volume, { node: flags.node, copy });
    const inVolume = posix.resolve(`/${subpath}`);
    const stats = (await json(request("stat", inVolume)).catch(async (error: unknown) => {
      await checkNames(session, volume, flags.node);
      throw error;
    })) as {
      IsFolder: boolean;
      Size: number;
    } | null;
    if (stats?.IsFolder === false && !targetMatch) progress.totalBytes = stats.Size;
    return { ...toEndpoint(`${volume}:/${subpath}`, stats?.IsFolder), inVolume, request };
  };
  const [source, target] = [
    sourceMatch && (await statRemote(sourceMatch, "read", copyId)),
    targetMatch && (await statRemote(targetMatch, "change")),
  ];
  if (source && target) await copyAcross(source, target, progress);
  else if (source) await copyOut(source, to, progress);
  else if (target) await copyIn(from, target, progress);
  else {
    const message = "one side must be VOLUME:PATH; begin a local path that has a colon with ./";
    throw invalidArgument(message);
  }
  progress.end(target?.path ?? to);
}

// A relay reports its failure as plain text. Throws status 404 if an unknown name is the cause.
async function checkNames({ client }: Session, volume: string, node?: string): Promise<void> {
  const lookup = node ? client.nodes.inspect(node) : client.clusterVolumes.inspect(volume);
  await lookup.catch((error: unknown) => {
    if (hasReason(error, "no-volume") || (node && isNotFound(error))) throw error;
  });
}

type Remote = CopyEndpoint & { readonly inVolume: string; readonly request: VolumeRequest };

async function copyAcross(source: Remote, target: Remote, progress: CopyProgress): Promise<void> {
  if (target.kind !== "folder")
    throw new Error(`there is no folder ${target.path}, which a copy from a volume needs`);
  const archive = source.request(
    "read",
    goesInside(source, target) ? source.inVolume : `${source.inVolume}/.`,
  );
  const input = Readable.from(progress.countBytes(archive), { objectMode: false });
  await runToEnd(target.request("unpack", target.inVolume, input));
}

/** A request runs only while its output is consumed. */
async function runToEnd(output: AsyncIterable<Buffer>): Promise<void> {
  for await (const _ of output);
}

async function copyOut(source: Remote, to: string, progress: CopyProgress): Promise<void> {
  const { inVolume, kind, request } = source;
  if (to === "-") {
    const isNamed = goesInside(source, toEndpoint(to, true));
    const archive = request("read", isNamed ? inVolume : `${inVolume}/.`);
    return await pipeline(progress.countBytes(archive), process.stdout, { end: false });
  }
  const isInside = goesInside(source, await statLocal(to));
  const target = isInside ? join(to, posix.basename(inVolume)) : to;
  if ((await statLocal(dirname(target))).kind !== "folder")
    throw new Error(`there is no folder ${dirname(target)}`);
  const archive = request("read", kind === "folder" ? `${inVolume}/.` : inVolume);
  await unpackTo(target, archive, progress);
}

async function copyIn(from: string, target: Remote, progress: CopyProgress): Promise<void> {
  // "unpack" keeps the file owners in the user's archive, and "write" ignores them.
  const action = from === "-" ? "unpack" : "write";
  const write = async (folder: string, archive: Iterable<Buffer> | AsyncIterable<Buffer>) => {
    await runToEnd(target.request(action, folder, Readable.from(archive, { objectMode: false })));
  };
  const { inVolume } = target;
  if (from === "-") {
    // Close stdin, or an idle pipe would keep the process alive after an error.
    const written = write(inVolume, progress.countBytes(process.stdin));
    return await written.finally(() => process.stdin.destroy());
  }
  const isInside = goesInside(await statLocal(from), target);
  progress.totalBytes = sizeOfPath(from);
  if (target.kind === "folder") {
    const name = isInside ? basename(resolve(from)) : ".";
    await write(inVolume, packPath(from, name, progress));
  } else {
    // Unpack at the volume's root, so that the node creates missing parent folders.
    const pathFromRoot = inVolume.slice(1);
    await write("/", packPath(from, pathFromRoot, progress));
  }
}

function volumeRequester(
  { client, interrupted }: Session,
  volume: string,
  { node, copy }: { readonly node: string | undefined; readonly copy: string | undefined },
): VolumeRequest {
  return async function* (action, path, input) {
    const volumes = client.clusterVolumes;
    const { Id: run } = await (copy === undefined
      ? volumes.files(volume, { action, path, node })
      : volumes.filesOfCopy(volume, copy, { action, path }));
    try {
      yield* relayRun(client, run, input, interrupted);
    } finally {
      input?.destroy();
    }
  };
}

async function statLocal(path: string): Promise<CopyEndpoint> {
  const stats = await stat(path).catch((error: unknown) => {
    if (errnoCode(error) !== "ENOENT") throw error;
  });
  if (stats && !stats.isFile() && !stats.isDirectory())
    throw new Error(`${path} is neither a file nor a folder; use - for a tar archive in a pipe`);
  return toEndpoint(path, stats?.isDirectory());
}

function toEndpoint(path: string, isFolder: boolean | undefined): CopyEndpoint {
  if (isFolder === undefined) return { path, kind: "missing" };
  return { path, kind: isFolder ? "folder" : "file" };
}
