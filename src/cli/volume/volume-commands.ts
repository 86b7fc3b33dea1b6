import { type Command, Option } from "commander";
import type { VolumeJson } from "../../api/wire/volume.ts";
import { failedPrecondition } from "../../base/errors.ts";
import { compareNames } from "../../base/lists.ts";
import { formatBytes } from "../../base/size.ts";
import { hasStatus, ignoring } from "../../client/routes/api-error.ts";
import { getVolumes } from "../../operations/stacks/volume-calls.ts";
import { invalid, parseLabels } from "../../project/values/values.ts";
import { checkAllExist } from "../input/check-all-exist.ts";
import { addInspect } from "../output/inspect.ts";
import { acceptShortNames, checkFullVolumeNames } from "../project/short-names.ts";
import {
  collect,
  filterQuery,
  forEachName,
  type ListingFlags,
  labelsText,
  type OpenSession,
  printList,
  type Session,
} from "../session.ts";
import { formatHelp } from "../text/list.ts";
import { addBackupCommands } from "./backup-commands.ts";
import { addVolumeCopy } from "./copy.ts";
import { listClusterVolumes } from "./list-volumes.ts";
import { otherNodesHint, pruneClusterVolumes, removeClusterVolumes } from "./remove-volumes.ts";
import { addTransferCommands } from "./transfer-commands.ts";

interface CreateOptions {
  driver: string;
  label?: string[];
  opt?: string[];
}

interface RemoveOptions {
  force?: boolean;
  cluster?: boolean;
  copy?: string;
}

interface PruneOptions {
  all?: boolean;
  cluster?: boolean;
  filter?: string[];
  force?: boolean;
}

// --quiet prints the first column, so it must be the name.
const columns = [
  ["VOLUME NAME", "Name"],
  ["DRIVER", "Driver"],
  ["SCOPE", "Scope", "hidden"],
  ["MOUNTPOINT", "Mountpoint", "hidden"],
  ["LABELS", "Labels", "hidden"],
] as const;

/** Adds `skep volume …` */
export function addVolumeCommands(program: Command, open: OpenSession): void {
  const volume = program
    .command("volume")
    .description("Manage the volumes of this node and of the cluster");
  volume
    .command("create")
    .description("Create a volume on this node")
    .argument("[name]", "name of the volume (default: a random name)")
    .option("-d, --driver <driver>", "driver of the volume", "local")
    .option("--label <label>", "add a label, key=value", collect)
    .option("-o, --opt <option>", "option of the driver, key=value", collect)
    .action(async (name: string | undefined, options: CreateOptions) => {
      const body = {
        Name: name ?? "",
        Driver: options.driver,
        DriverOpts: parseLabels("--opt", options.opt ?? []),
        Labels: parseLabels("--label", options.label ?? []),
      };
      const session = open();
      session.print((await session.client.volumes.create(body, { onWarning: session.warn })).Name);
    });
  volume
    .command("ls")
    .alias("list")
    .description("List the volumes of this node or of the cluster")
    .option(
      "--cluster",
      "list those of all nodes, with size, users, state, last backup and stale copies",
    )
    .option(
      "-f, --filter <filter>",
      "filter by name, label, dangling or driver; with --cluster by node, service, state or policy instead of driver; as key=value",
      collect,
    )
    .option("--format <format>", formatHelp)
    .option("-q, --quiet", "print only names")
    .action(async (options: ListingFlags & { cluster?: boolean }) => {
      const session = open();
      if (options.cluster === true) return await listClusterVolumes(session, options);
      const filters = filterQuery(options.filter);
      const { Volumes } = await session.client.volumes.list({ filters });
      const rows = (Volumes ?? [])
        .sort((a, b) => compareNames(a.Name, b.Name))
        .map((listed) => [
          listed.Name,
          listed.Driver,
          listed.Scope,
          listed.Mountpoint,
          labelsText(listed.Labels ?? {}),
        ]);
      printList(session, columns, rows, options);
    });
  addInspect<object>(volume, open, {
    description: "Show details of volumes",
    argument: "<volume...>",
    get: (session, name, { cluster }) =>
      cluster ? getVolumes(session, name) : getLocal(session, name),
  }).option("--cluster", "show what the cluster knows of the volumes, on whichever node they are");
  addRemovals(volume, open);
  addVolumeCopy(volume, open);
  addTransferCommands(volume, open);
  addBackupCommands(volume, open);
  // `rm` deletes data, so it requires the full volume name.
  acceptShortNames(
    volume.commands.filter((command) => command.name() !== "rm"),
    "volume",
    open,
  );
}

async function getLocal(session: Session, name: string): Promise<VolumeJson> {
  try {
    return await session.client.volumes.inspect(name);
  } catch (error) {
    const text = hasStatus(error, 404) ? await otherNodesHint(session, name, "inspect") : undefined;
    throw text === undefined ? error : new Error(text);
  }
}

async function removeLocal(session: Session, name: string, force: boolean): Promise<string> {
  try {
    await session.client.volumes.remove(name, { force: Number(force), onWarning: session.warn });
  } catch (error) {
    if (!hasStatus(error, 404)) throw error;
    if (!force) {
      const text = await otherNodesHint(session, name, "rm");
      throw text === undefined ? error : new Error(text);
    }
  }
  const hint = force ? await otherNodesHint(session, name, "rm", { isForced: true }) : undefined;
  if (hint !== undefined) session.warn(hint);
  return name;
}

function addRemovals(volume: Command, open: OpenSession): void {
  volume
    .command("rm")
    .alias("remove")
    .description("Remove volumes and their data")
    .argument("<volume...>")
    .option(
      "-f, --force",
      "ignore a missing volume, and empty the volume of a service without tasks",
    )
    .option("--cluster", "remove them from all nodes, unless a service names them")
    .option("--copy <id>", "with --cluster: remove only this stale copy")
    .action(async (names: string[], options: RemoveOptions) => {
      const session = open();
      const { cluster, copy, force = false } = options;
      if (copy !== undefined && !cluster)
        throw invalid("--copy", copy, "given together with --cluster");
      await checkFullVolumeNames(session, names);
      const { volumes, clusterVolumes } = session.client;
      const api = cluster ? clusterVolumes : volumes;
      const exists = async (name: string) =>
        (await api.inspect(name).catch(ignoring(404))) !== undefined;
      if (!force) await checkAllExist(cluster ? "volume" : "volume on this node", names, exists);
      if (cluster === true) return await removeClusterVolumes(session, names, options);
      await forEachName(session, names, (name) => removeLocal(session, name, force));
    });
  volume
    .command("prune")
    .description("Remove unused anonymous volumes, or with --cluster stale copies of volumes")
    .option("-a, --all", "remove unused named volumes too")
    .addOption(
      new Option(
        "--cluster",
        "prune on all nodes; without --force, only list what would be removed",
      ).conflicts("filter"),
    )
    .option("--filter <filter>", "filter by label or label!, as key=value", collect)
    .option("-f, --force", "confirm that the data of these volumes is lost")
    .action(async ({ all = false, cluster, filter, force }: PruneOptions) => {
      if (cluster === true) return await pruneClusterVolumes(open(), all, force === true);
      const filters = filterQuery(filter, { all: [String(all)] });
      if (force !== true) {
        throw failedPrecondition("this removes volumes and their data; confirm it with --force");
      }
      const session = open();
      const { VolumesDeleted, SpaceReclaimed } = await session.client.volumes.prune({ filters });
      for (const name of VolumesDeleted ?? []) session.print(name);
      session.print(`Total reclaimed space: ${formatBytes(SpaceReclaimed)}`);
    });
}
