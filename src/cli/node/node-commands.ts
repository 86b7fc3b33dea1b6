import type { Command } from "commander";
import { isDiskFault } from "../../api/syntax/disk-faults.ts";
import { pressureTitle } from "../../api/syntax/node-pressure.ts";
import type { NodeJson, NodeSpecJson } from "../../api/wire/node.ts";
import type { TaskJson } from "../../api/wire/task.ts";
import { capitalize } from "../../base/capitalize.ts";
import { compareNames } from "../../base/lists.ts";
import type { ChangeGuardFlags } from "../../operations/guard/choose-action.ts";
import { getNode } from "../../operations/nodes/node-ref.ts";
import {
  isPromotionDeferred,
  type NodeChange,
  removeNode,
  updateNode,
} from "../../operations/nodes/update-node.ts";
import { invalid, parseChoice, parseLabels } from "../../project/values/values.ts";
import { withChangeGuardFlags } from "../input/guard-flags.ts";
import { addInspect, type InspectOptions } from "../output/inspect.ts";
import { type NodeWithMetrics, prettyNode } from "../output/pretty-node.ts";
import { printTasks, type TaskListOptions } from "../output/tasks.ts";
import {
  collect,
  filterQuery,
  forEachName,
  type ListingFlags,
  type OpenSession,
  onEachName,
  printList,
  type Session,
  withListFlags,
} from "../session.ts";
import { addHostCommands } from "./host-commands.ts";
import { addNodeDrain } from "./node-drain.ts";

interface UpdateOptions extends ChangeGuardFlags {
  availability?: NodeSpecJson["Availability"];
  role?: NodeSpecJson["Role"];
  labelAdd?: string[];
  labelRm?: string[];
}

const columns = [
  ["ID", "ID"],
  ["HOSTNAME", "Hostname"],
  ["STATUS", "Status"],
  ["AVAILABILITY", "Availability"],
  ["MANAGER STATUS", "ManagerStatus"],
  ["ENGINE VERSION", "EngineVersion"],
  ["TLS STATUS", "TLSStatus", "hidden"],
  ["PRESSURE", "Pressure", "hidden"],
  ["WARNINGS", "Strains", "hidden"],
  ["SELF", "Self", "flag"],
] as const;

/** Adds `skep node …` */
export function addNodeCommands(program: Command, open: OpenSession): void {
  const node = program.command("node").description("Manage the nodes of the swarm");
  addHostCommands(node, open);
  withListFlags(node.command("ls"))
    .alias("list")
    .description("List nodes")
    .action(async (options: ListingFlags) => list(open(), options));
  addInspect(node, open, {
    description: "Show details of nodes; self is this node",
    argument: "<node...>",
    get: inspectNode,
    pretty: prettyNode,
  });
  withListFlags(node.command("ps"), "tasks")
    .description("List the tasks of nodes (default: this node)")
    .argument("[node...]")
    .action(async (names: string[], options: TaskListOptions) => {
      const session = open();
      const tasks: TaskJson[] = [];
      for (const name of names.length > 0 ? names : ["self"]) {
        const { ID } = await getNode(session, name);
        const filters = filterQuery(options.filter, { node: [ID] });
        tasks.push(...(await session.client.tasks.list({ filters })));
      }
      await printTasks(session, tasks, options);
    });
  withChangeGuardFlags(node.command("update"))
    .description("Change a node's availability, role or labels")
    .argument("<node>")
    .option("--availability <word>", "availability of the node: active, pause or drain")
    .option("--role <word>", "role of the node: worker or manager")
    .option("--label-add <label>", "add a label, key=value", collect)
    .option("--label-rm <key>", "remove the label with this key", collect)
    .action(async (name: string, options: UpdateOptions) => {
      const change = parseUpdate(options);
      const session = open();
      await updateNode(session, name, change);
      session.print(name);
    });
  addNodeDrain(node, open);
  for (const [verb, role] of [
    ["promote", "manager"],
    ["demote", "worker"],
  ] as const) {
    node
      .command(verb)
      .description(`Make nodes ${role}s`)
      .argument("<node...>")
      .action(async (names: string[]) => {
        const session = open();
        await forEachName(session, names, (name) => setRole(session, name, role));
      });
  }
  node
    .command("rm")
    .alias("remove")
    .description("Remove nodes from the swarm")
    .argument("<node...>")
    .option(
      "-f, --force",
      "remove nodes even if they are up, or have the only copy of a service's volume",
    )
    .action(onEachName(open, removeNode));
}

async function setRole(
  session: Session,
  name: string,
  role: "manager" | "worker",
): Promise<string> {
  const node = await getNode(session, name);
  if (node.Spec.Role !== role) await updateNode(session, name, { role });
  if (role === "manager" && isPromotionDeferred(node))
    return `Node ${name} will become a manager when it is back.`;
  if (node.Spec.Role === role) return `Node ${name} is already a ${role}.`;
  return role === "manager"
    ? `Node ${name} promoted to a manager in the swarm.`
    : `Manager ${name} demoted in the swarm.`;
}

async function list(session: Session, options: ListingFlags): Promise<void> {
  const nodes = await session.client.nodes.list({
    filters: filterQuery(options.filter),
    onWarning: session.warn,
  });
  const hostname = ({ Description }: NodeJson): string => Description.Hostname ?? "";
  nodes.sort((a, b) => compareNames(hostname(a), hostname(b)));
  const { NodeID: self, Cluster: cluster } = (await session.client.system.info()).Swarm;
  const tlsStatus = ({ Description }: NodeJson): string => {
    const { TrustRoot: root = "" } = Description.TLSInfo;
    if (root === "") return "Unknown";
    return root === cluster?.TLSInfo.TrustRoot ? "Ready" : "Needs Rotation";
  };
  const isDefaultTable = options.quiet !== true && (options.format ?? "table") === "table";
  const notesOf = (node: NodeJson) =>
    [pressureOf(node), warningsOf(node)].filter(Boolean).join(", ");
  const rows = nodes.map((node) => [
    isDefaultTable && node.ID === self ? `${node.ID} *` : node.ID,
    hostname(node),
    // With --format, print the bare state, because scripts compare it.
    capitalize(node.Status.State ?? "unknown") +
      (isDefaultTable && notesOf(node) !== "" ? ` (${notesOf(node)})` : ""),
    capitalize(node.Spec.Availability ?? "active"),
    managerStatusText(node),
    node.Description.Engine.EngineVersion ?? "",
    tlsStatus(node),
    pressureOf(node),
    warningsOf(node),
    String(node.ID === self),
  ]);
  printList(session, columns, rows, options);
}

function managerStatusText({ ManagerStatus }: NodeJson): string {
  if (ManagerStatus === undefined) return "";
  if (ManagerStatus.Leader === true) return "Leader";
  return capitalize(ManagerStatus.Reachability ?? "unknown");
}

/** The node's resource shortages, such as "out of disk, low memory". */
function pressureOf({ Description }: NodeJson): string {
  const shortages = Description.Pressure ?? [];
  return shortages
    .map((shortage) =>
      isDiskFault(shortage.Resource)
        ? shortage.Resource
        : `${shortage.UsedUp ? "out of" : "low"} ${shortage.Resource}`,
    )
    .join(", ");
}

/** The node's health warnings, which the API calls `Strains`. */
function warningsOf({ Description }: NodeJson): string {
  return (Description.Strains ?? []).map(({ Kind }) => pressureTitle(Kind)).join(", ");
}

async function inspectNode(
  session: Session,
  name: string,
  { pretty }: InspectOptions,
): Promise<NodeWithMetrics> {
  const node = await getNode(session, name);
  if (!pretty) return node;
  // dockerd has no metrics, and not every user may read them.
  const metrics = await session.client.swarm
    .metrics({ node: node.ID, tasks: false })
    .catch(() => undefined);
  return { ...node, Host: metrics?.Nodes[0]?.Host };
}

function parseUpdate({ labelAdd = [], labelRm = [], ...flags }: UpdateOptions): NodeChange {
  const { role, availability } = flags;
  const addedLabels = parseLabels("--label-add", labelAdd);
  for (const key of labelRm) {
    if (!/^[^=\s]+$/.test(key)) throw invalid("--label-rm", key, "a key, without =value");
  }
  if (role !== undefined) parseChoice("--role", role, ["worker", "manager"]);
  if (availability !== undefined) {
    parseChoice("--availability", availability, ["active", "pause", "drain"]);
  }
  return { ...flags, addedLabels, removedLabels: labelRm };
}
