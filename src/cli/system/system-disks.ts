import type { Command } from "commander";
import type { DiskUseJson, NodeDiskJson } from "../../api/wire/disks.ts";
import { failedPrecondition } from "../../base/errors.ts";
import { formatBytes } from "../../base/size.ts";
import { formatTable } from "../../client/text/table.ts";
import { type OpenSession, printList, type Session } from "../session.ts";
import { checkFormat, formatHelp } from "../text/list.ts";

interface UsageOptions {
  readonly local?: boolean;
  readonly verbose?: boolean;
  readonly format?: string;
}

interface PruneOptions {
  readonly local?: boolean;
  readonly all?: boolean;
  readonly force?: boolean;
}

const usageColumns = [
  ["NODE", "Node"],
  ["IMAGES", "Images"],
  ["CONTAINERS", "Containers"],
  ["VOLUMES", "Volumes"],
  ["BUILD CACHE", "BuildCache"],
  ["OTHER", "Other"],
  ["RECLAIMABLE", "Reclaimable"],
  ["FREE", "Free"],
] as const;
const localHelp = "only this node, even if it is a manager";

/** Adds `skep system df` and `skep system prune`. */
export function addDiskCommands(system: Command, open: OpenSession): void {
  system
    .command("df")
    .description("Show what fills the disks; on a manager, those of all nodes")
    .option("-v, --verbose", "also list the largest images, containers and volumes of each node")
    .option("--local", localHelp)
    .option("--format <format>", formatHelp)
    .action((options: UsageOptions) => showUsage(open(), options));
  system
    .command("prune")
    .description("Remove the build cache and unneeded images; on a manager, from all nodes")
    .option(
      "-a, --all",
      "also the files of ended tasks, and unneeded images that people have tagged",
    )
    .option("-f, --force", "confirm --all")
    .option("--local", localHelp)
    .action((options: PruneOptions) => prune(open(), options));
}

/** The rows of `system df`. The last one has the sums if there are several nodes. */
export function usageRows(nodes: readonly NodeDiskJson[]): string[][] {
  const rowOf = (name: string, group: readonly NodeDiskJson[]): string[] => {
    const total = (figure: (node: NodeDiskJson) => number) =>
      group.reduce((sum, node) => sum + figure(node), 0);
    const sizeWithCount = (category: (node: NodeDiskJson) => DiskUseJson) =>
      `${formatBytes(total((node) => category(node).Size))} (${total((node) => category(node).Count)})`;
    return [
      name,
      sizeWithCount(({ Images }) => Images),
      sizeWithCount(({ Containers }) => Containers),
      sizeWithCount(({ Volumes }) => Volumes),
      formatBytes(total(({ BuildCache }) => BuildCache.Size)),
      formatBytes(total(({ OtherSize }) => OtherSize)),
      formatBytes(total(({ Images, BuildCache }) => Images.Reclaimable + BuildCache.Reclaimable)),
      freeText({
        DiskFree: total(({ DiskFree }) => DiskFree),
        DiskSize: total(({ DiskSize }) => DiskSize),
      }),
    ];
  };
  const rows = nodes.map((node) => rowOf(node.Hostname, [node]));
  return nodes.length > 1 ? [...rows, rowOf("total", nodes)] : rows;
}

/** The rows of `system df --verbose`. The node with the fullest disk comes first. */
export function largestRows(nodes: readonly NodeDiskJson[]): string[][] {
  const freeShareOf = ({ DiskFree, DiskSize }: NodeDiskJson) => DiskFree / DiskSize;
  return nodes
    .toSorted((a, b) => freeShareOf(a) - freeShareOf(b))
    .flatMap(({ Hostname, Largest }) =>
      Largest.map(({ Type, Name, Size }) => [Hostname, Type, Name, formatBytes(Size)]),
    );
}

async function showUsage(
  session: Session,
  { local = false, verbose = false, format = "table" }: UsageOptions,
): Promise<void> {
  checkFormat(format);
  const all = await session.client.system.disks({ local, largest: verbose });
  const nodes = all.filter((node) => node.Error === "");
  const rows = usageRows(nodes);
  // Omit the totals row in custom formats, so that scripts get exactly one row per node.
  printList(session, usageColumns, format === "table" ? rows : rows.slice(0, nodes.length), {
    format,
  });
  if (verbose && format === "table") {
    session.print("");
    session.print(formatTable(["NODE", "TYPE", "NAME", "SIZE"], largestRows(nodes)));
  }
  for (const node of all.filter((disk) => disk.Error !== "")) {
    session.warn(`node ${node.Hostname} is not counted: ${node.Error}`);
  }
}

async function prune(
  session: Session,
  { local = false, all = false, force = false }: PruneOptions,
): Promise<void> {
  if (all && !force) {
    throw failedPrecondition(
      "this removes all images that no container or service needs, also those that no registry has, and the files of ended tasks; confirm it with --force",
    );
  }
  const nodes = await session.client.system.prune({ local, all });
  // A node that did not report its disk has size 0.
  const rows = nodes
    .filter(({ DiskSize }) => DiskSize > 0)
    .map((node) => [
      node.Hostname,
      `${node.ImagesDeleted}`,
      formatBytes(node.SpaceReclaimed),
      freeText(node),
    ]);
  session.print(formatTable(["NODE", "IMAGES REMOVED", "RECLAIMED", "FREE"], rows));
  const bytes = nodes.reduce((sum, { SpaceReclaimed }) => sum + SpaceReclaimed, 0);
  session.print(`Total reclaimed space: ${formatBytes(bytes)}`);
  const failures = nodes.filter((node) => node.Error !== "");
  if (failures.length === 0) return;
  throw new Error(
    failures.map((node) => `node ${node.Hostname} is not pruned: ${node.Error}`).join("; "),
  );
}

function freeText({ DiskFree, DiskSize }: Pick<NodeDiskJson, "DiskFree" | "DiskSize">): string {
  return `${formatBytes(DiskFree)} of ${formatBytes(DiskSize)}`;
}
