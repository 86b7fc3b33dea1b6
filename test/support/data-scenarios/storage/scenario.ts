import { type Random, randomInteger, randomSample } from "../../../../src/base/random.ts";
import { seededRandom } from "../../seeded-random.ts";
import type { FileSystemKind } from "../../volumes/loop-file-system.ts";
import { pick } from "../pick.ts";
import type { ListingFault } from "./faulty-repository.ts";
import { drawChange } from "./file-changes.ts";

/** Hosts are counted from the one that has the volume, so 0 is that host, and 1 and 2 are the others. */
export type StorageStep =
  | { readonly kind: "back up"; readonly changes: readonly string[] }
  /** Without `age`, Skep chooses the backup. Age 0 names the latest by its id. */
  | { readonly kind: "restore"; readonly host: number; readonly age?: number }
  | { readonly kind: "move"; readonly host: number; readonly changes: readonly string[] }
  /** Leaves so much free beyond the reserve that Skep never uses. A negative number takes from the reserve. */
  | { readonly kind: "fill"; readonly host: number; readonly usableMiB: number }
  | {
      readonly kind: "break listing";
      readonly fault: ListingFault;
      /** The backup, and which of its two snapshots. */
      readonly age: number;
      readonly part: "data" | "marker";
    }
  | { readonly kind: "repair listing" | "free disks" | "restart daemon" };

export interface StorageScenario {
  /** For each host. The first is the manager, and the volume begins on the second. */
  readonly fileSystems: readonly FileSystemKind[];
  /** How many backups the retention keeps. */
  readonly keep: number;
  readonly steps: readonly StorageStep[];
}

/** Consecutive seeds open with listings, full disks and moves in turn, and go on with `length` steps of any kind. */
export function drawStorageScenario(
  seed: number,
  length: number,
  available: readonly FileSystemKind[],
): StorageScenario {
  const random = seededRandom(seed);
  const theme = seed % 3;
  const shuffled = randomSample(random, available, 3);
  const fileSystems = [0, 1, 2].map(
    (host) => (theme === 0 && shuffled[host]) || pick(random, available),
  );
  // Without reflinks, a full disk is hardest on a backup.
  if (theme === 2 && available.includes("ext4")) fileSystems[1] = "ext4";
  const opening = [
    () => [move(random, 1), backUp(random), move(random, 1), restore(random, 1)],
    () => [backUp(random), backUp(random), ...brokenListing(random, 0)],
    () => [backUp(random), ...fullDisk(random)],
  ][theme];
  const steps = opening?.() ?? [];
  const end = steps.length + length;
  while (steps.length < end) steps.push(...drawSteps(random));
  return { fileSystems, keep: randomInteger(random, 2, 4), steps: steps.slice(0, end) };
}

function drawSteps(random: Random): StorageStep[] {
  return pick<() => StorageStep[]>(random, [
    () => [backUp(random)],
    () => [backUp(random)],
    () => [move(random)],
    () => [move(random)],
    () => [restore(random)],
    () => [{ kind: "restore", host: anyHost(random), age: randomInteger(random, 0, 2) }],
    () => brokenListing(random),
    () => fullDisk(random),
    () => [{ kind: "fill", host: anyHost(random), usableMiB: pick(random, [-8, 1, 24]) }],
    () => [{ kind: "restart daemon" }, backUp(random)],
    () => [{ kind: "repair listing" }],
    () => [{ kind: "free disks" }],
  ])();
}

function brokenListing(random: Random, age = randomInteger(random, 0, 1)): StorageStep[] {
  const fault = pick(random, [
    ...["skips", "skips", "skips on the volume's host", "skips on the manager"],
    ...["fails", "corrupt", "corrupt", "corrupt for good"],
  ] as const);
  const part = pick(random, ["data", "marker"] as const);
  const commands = [restore(random), backUp(random)];
  return [
    { kind: "break listing", fault, part, age },
    ...(random.float() < 0.7 ? commands : commands.toReversed()),
    ...(random.float() < 0.7 ? [{ kind: "repair listing" } as const] : []),
  ];
}

function fullDisk(random: Random): StorageStep[] {
  return [
    { kind: "fill", host: 0, usableMiB: pick(random, [10, 14, 24]) },
    backUp(random),
    { kind: "fill", host: 1, usableMiB: pick(random, [1, 24]) },
    pick(random, [move(random, 1), restore(random, 1), restore(random, 0)]),
    ...(random.float() < 0.7 ? [{ kind: "free disks" } as const] : []),
  ];
}

function backUp(random: Random): StorageStep {
  return { kind: "back up", changes: drawChanges(random) };
}

function move(random: Random, host = randomInteger(random, 1, 2)): StorageStep {
  return { kind: "move", host, changes: drawChanges(random) };
}

function restore(random: Random, host = anyHost(random)): StorageStep {
  return { kind: "restore", host };
}

function anyHost(random: Random): number {
  return randomInteger(random, 0, 2);
}

function drawChanges(random: Random): string[] {
  return Array.from({ length: randomInteger(random, 1, 4) }, () => drawChange(random));
}
