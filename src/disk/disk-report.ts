import { readdir, realpath, statfs } from "node:fs/promises";
import { basename, join } from "node:path";
import { errorMessage } from "../base/errors.ts";
import { readMountTable } from "../base/kernel/mount-table.ts";
import { hasRemoteMount } from "../base/user-paths/remote-mounts.ts";
import type { DiskItem } from "../gen/skep/DiskItem.ts";
import type { DiskOrder } from "../gen/skep/DiskOrder.ts";
import type { DiskReport } from "../gen/skep/DiskReport.ts";
import type { DiskUse } from "../gen/skep/DiskUse.ts";
import { diskBytes } from "../image/folders.ts";
import type { StoredImage } from "../image/image-index.ts";
import { isSpare } from "../image/spare-images.ts";
import { emptyDiskReport, largestMax } from "../model/disk-report.ts";
import type { LocalNode } from "../rest/backend.ts";
import type { ContainerUsage } from "../runtime/container/container-usage.ts";
import { FolderLayout } from "../runtime/container-paths.ts";
import type { Collector, CollectorDeps } from "./collector.ts";
import { imagesOfContainers, unneededImages } from "./unneeded-images.ts";
import { volumeItems } from "./volume-items.ts";

export interface DiskReportDeps extends CollectorDeps {
  readonly collector: Collector;
  readonly state: Readonly<Record<"root" | "images" | "containers" | "volumes", string>>;
  readonly node: Pick<LocalNode, "containers" | "volumes">;
  readonly usage: Pick<ContainerUsage, "deletedBytes">;
}

interface Measured {
  readonly use: DiskUse;
  readonly items: readonly DiskItem[];
}

/** Prunes this node, or measures its data root. Never rejects: the report has the error. */
export async function runDiskCommand(
  command: DiskOrder,
  deps: DiskReportDeps,
): Promise<DiskReport> {
  try {
    const part = await (command.prune === "PRUNE_NOTHING" ? measure : prune)(command, deps);
    const { blocks, bavail, bsize } = await statfs(deps.state.root);
    return { ...emptyDiskReport, ...part, diskBytes: blocks * bsize, freeBytes: bavail * bsize };
  } catch (error) {
    return { ...emptyDiskReport, error: errorMessage(error) };
  }
}

/**
 * Automatic collection removes only spare images: those fetched only for tasks, or no longer tagged. A manual prune
 * also removes untagged images that are not marked as spare.
 */
function isPrunable(image: StoredImage): boolean {
  return image.tags.length === 0 || isSpare(image);
}

async function prune(
  command: DiskOrder,
  { images, builder, collector, endedTasks }: DiskReportDeps,
): Promise<Partial<DiskReport>> {
  const taskBytes =
    command.prune === "PRUNE_ALL" ? await endedTasks.discardFiles(async () => true) : 0;
  // Cache layers that are shared with images are counted under images.
  const { sharedBytes = 0 } = await builder.cacheUsage();
  const cacheBytes = Math.max(0, (await builder.prune()) - sharedBytes);
  const sizes = await images.maintenance.measure();
  const before = images.storedImages();
  const imageBytes = sizes.ofStoreWith(before);
  try {
    const removed = await collector.prune(command.prune === "PRUNE_ALL" ? () => true : isPrunable);
    const remaining = before.filter(({ id }) => !removed.some((image) => image.id === id));
    return {
      removedImages: removed.length,
      freedBytes: taskBytes + cacheBytes + imageBytes - sizes.ofStoreWith(remaining),
    };
  } catch (error) {
    return { freedBytes: taskBytes + cacheBytes, error: errorMessage(error) };
  }
}

async function measure(
  { listsLargest }: DiskOrder,
  deps: DiskReportDeps,
): Promise<Partial<DiskReport>> {
  const { state, builder } = deps;
  const images = await measureImages(deps);
  const containers = await measureContainers(deps);
  const volumes = await measureVolumes(deps);
  const { bytes: cacheBytes, sharedBytes = 0, isInUse } = await builder.cacheUsage();
  const bytes = cacheBytes - sharedBytes;
  const counted = [state.images, state.containers, state.volumes, join(state.root, "build")];
  const rest = (await pathsIn(state.root)).filter((path) => !counted.includes(path));
  const items = listsLargest ? [images, containers, volumes].flatMap((part) => part.items) : [];
  return {
    images: images.use,
    containers: containers.use,
    volumes: volumes.use,
    buildCache: {
      // The whole cache counts as one item.
      count: Math.sign(bytes),
      active: Number(isInUse),
      bytes,
      reclaimableBytes: isInUse ? 0 : bytes,
    },
    otherBytes: sum(await diskBytes([...rest, join(state.root, "build/work")])),
    largest: items.sort((a, b) => b.bytes - a.bytes).slice(0, largestMax),
  };
}

async function measureImages(deps: DiskReportDeps): Promise<Measured> {
  const all = deps.images.storedImages();
  const sizes = await deps.images.maintenance.measure();
  const active = await imagesOfContainers(deps);
  const unneeded = await unneededImages(all.filter(isPrunable), deps).catch(() => new Set());
  const bytes = sizes.ofStoreWith(all);
  return {
    use: {
      count: all.length,
      active: all.filter(({ id }) => active.has(id)).length,
      bytes,
      reclaimableBytes: bytes - sizes.ofStoreWith(all.filter(({ id }) => !unneeded.has(id))),
    },
    items: all.map((image) => ({
      kind: "image",
      name: image.tags[0] ?? image.digests[0] ?? image.id,
      bytes: sizes.ofImage(image),
    })),
  };
}

// The folder of a container has its changed files and its logs.
async function measureContainers({ node, state, usage }: DiskReportDeps): Promise<Measured> {
  const all = await node.containers.list();
  const { containers } = new FolderLayout(state.containers, "");
  const sizes = await diskBytes(await pathsIn(containers));
  // Add the files that are deleted but still open.
  for (const [path, bytes] of sizes)
    sizes.set(path, bytes + (await usage.deletedBytes(basename(path))));
  const active = all.filter(({ state }) => state === "running" || state === "paused").length;
  return {
    use: { count: all.length, active, bytes: sum(sizes), reclaimableBytes: 0 },
    items: all.map(({ id, name }) => ({
      kind: "container",
      name,
      bytes: sizes.get(join(containers, id)) ?? 0,
    })),
  };
}

// Measures every entry of the volumes folder, which also contains stale copies of volumes.
async function measureVolumes({ node, state }: DiskReportDeps): Promise<Measured> {
  const all = await node.volumes.list();
  const sizes = await diskBytes(await pathsIn(state.volumes));
  const active = all.filter(({ references }) => references > 0).length;
  return {
    use: { count: all.length, active, bytes: sum(sizes), reclaimableBytes: 0 },
    items: volumeItems(sizes),
  };
}

// Skips network mounts, which use no local space and may hang.
async function pathsIn(folder: string): Promise<string[]> {
  const real = await realpath(folder).catch(() => folder);
  const mounts = await readMountTable();
  const names = await readdir(folder).catch(() => []);
  return names
    .filter((name) => !hasRemoteMount(mounts, join(real, name)))
    .map((name) => join(folder, name));
}

function sum(sizes: ReadonlyMap<string, number>): number {
  return [...sizes.values()].reduce((total, bytes) => total + bytes, 0);
}
