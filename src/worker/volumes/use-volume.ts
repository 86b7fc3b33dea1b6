import { dirname } from "node:path";
import { runCommand } from "../../base/command.ts";
import { readMountTable } from "../../base/kernel/mount-table.ts";
import { silentLogger } from "../../base/log.ts";
import { type FileStep, runInSubprocess } from "../../base/user-paths/file-step.ts";
import { unresponsivePathError } from "../../base/user-paths/probe-path.ts";
import { hasRemoteMount } from "../../base/user-paths/remote-mounts.ts";
import { fillVolume, type ImageFolder } from "./fill-volume.ts";
import { bindSubpath, openSubpath } from "./subpath.ts";
import { Trash } from "./trash.ts";
import { needsMount, type Volume } from "./volume.ts";
import { VolumeRecords } from "./volume-records.ts";

/** The timeout for standalone containers, long enough for a large copy. */
const timeoutMs = 600_000;

/** How a volume must be set up for a container. */
export interface VolumeUse {
  readonly containerId: string;
  /** "" for the whole volume. */
  readonly subpath: string;
  /** Set if an empty volume gets the image's files. */
  readonly fill: ImageFolder | undefined;
  /** Where to bind-mount the subpath, if any. */
  readonly bindTarget?: string;
}

export const volumeStep: FileStep<{ root: string; name: string; use: VolumeUse }> = {
  name: "volume",
  async run({ root, name, use }) {
    const records = new VolumeRecords(root, new Trash(root, silentLogger));
    const volume = await records.find(name);
    if (volume !== undefined) await useInProcess(records, volume, use);
    return [];
  },
};

/** Fills a volume and mounts its subpath. On a network file system, which may hang, this runs in a child process. */
export async function useVolume(
  records: VolumeRecords,
  volume: Volume,
  use: VolumeUse,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { name, mountpoint, fillings = [] } = volume;
  if (use.fill === undefined && use.subpath === "") return;
  if (!needsMount(volume) || !hasRemoteMount(await readMountTable(), mountpoint)) {
    return await useInProcess(records, volume, use);
  }
  const options = { signal: signal ?? AbortSignal.timeout(timeoutMs), timeoutMs: Infinity };
  try {
    // Fast path: the volume usually has files already, which `find` detects far more cheaply than a Node.js process.
    if (use.subpath === "" && fillings.length === 0) {
      const args = [mountpoint, "-mindepth", "1", "-print", "-quit"];
      if ((await runCommand("find", args, options)).stdout !== "") return;
    }
    const root = dirname(dirname(mountpoint)); // the mountpoint is <root>/<name>/_data
    // The step has no output. Draining the generator runs it to completion.
    for await (const _ of runInSubprocess(volumeStep, { root, name, use }, options));
  } catch (error) {
    const hasTimedOut = signal === undefined && options.signal.aborted;
    throw hasTimedOut ? unresponsivePathError(`volume ${name}`) : error;
  }
}

async function useInProcess(records: VolumeRecords, volume: Volume, use: VolumeUse): Promise<void> {
  const { containerId, subpath, fill, bindTarget } = use;
  const opened = subpath === "" ? undefined : openSubpath(volume, subpath);
  try {
    const isFolder = opened === undefined || opened.isFolder;
    if (fill !== undefined && isFolder) {
      const folder = opened?.path ?? volume.mountpoint;
      await fillVolume(records, volume, { containerId, subpath, folder }, fill);
    }
    if (opened !== undefined && bindTarget !== undefined) await bindSubpath(opened, bindTarget);
  } finally {
    opened?.close();
  }
}
