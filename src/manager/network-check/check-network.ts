import { byText } from "../../base/lists.ts";
import type { CheckNetworkRequest } from "../../gen/skep/CheckNetworkRequest.ts";
import type { CheckNetworkResponse } from "../../gen/skep/CheckNetworkResponse.ts";
import type { NetworkProblem } from "../../gen/skep/NetworkProblem.ts";
import { defaultVxlanPort } from "../../model/defaults.ts";
import { isServing } from "../../model/networks/endpoint-assignments.ts";
import { encryptsAll } from "../../model/networks/network-settings.ts";
import { hostnameOf } from "../../model/volumes/copies.ts";
import type { StoreView } from "../../store/store-view.ts";
import { resolve } from "../common/resolve.ts";
import type { ProbeCommands } from "../dispatcher/probe-commands.ts";
import { diagnosePaths } from "./diagnose-paths.ts";
import { type ProbeOutcome, pathsByNodes, summaryOf } from "./paths.ts";
import { testNetworkGroup, testNetworkId } from "./plan-commands.ts";
import { type Member, nodePairKey, planProbes, probeGroupsOf } from "./plan-probes.ts";
import { type ProbingDeps, runAtOnce, runInRounds } from "./run-probes.ts";
import { scanHostPorts } from "./scan-ports.ts";
import { type Attempt, outcomesOf, symptomsOf } from "./suspects.ts";

/** The maximum number of problems in a response. The measurements of their paths are reported regardless. */
const problemsMax = 200;
const namedNodesMax = 5;

export interface CheckNetworkDeps extends ProbingDeps {
  readonly store: { view(): StoreView };
  readonly commands: ProbeCommands;
}

/** Implements `skep network check`: has the nodes probe each other, and diagnoses the results. */
export async function checkNetwork(
  { ref, ports, waitsForRounds }: CheckNetworkRequest,
  deps: CheckNetworkDeps,
): Promise<CheckNetworkResponse> {
  const { store, commands } = deps;
  // A request with ports only asks whether host processes already use them.
  if (ports.length > 0) {
    return {
      paths: [],
      problems: [],
      omitted: 0,
      warnings: await scanHostPorts(ports, store.view(), commands),
    };
  }
  const selectedNetwork = ref === "" ? undefined : resolve(store.view(), "network", ref);
  const groups = probeGroupsOf(store.view(), selectedNetwork);
  const [hosts = []] = groups;
  // Add a temporary network to test VXLAN between all hosts. A fully encrypted swarm skips this: it needs no VXLAN
  // port, and its ingress network already connects all nodes.
  if (selectedNetwork === undefined && !encryptsAll(store.view().cluster()?.spec)) {
    groups.splice(1, 0, testNetworkGroup(hosts.filter(isUp))); // Directly after the hosts.
  }
  const vxlanPort = store.view().cluster()?.networkDefaults?.vxlanPort || defaultVxlanPort;
  const plan = planProbes(groups.map((group) => group.filter(isUp)));
  const run = waitsForRounds ? runInRounds : runAtOnce;
  const { attempts, suspects, silentNodes, omitted } = await run(plan.pairs, vxlanPort, deps);
  const view = store.view();
  const isCurrent = ({ pair }: Attempt): boolean =>
    stillRuns(pair.from, view) && stillRuns(pair.to, view);
  const didNotReport = ({ node }: Member): boolean => silentNodes.has(node.id);
  const unconfirmed = new Set(suspects.filter(isCurrent).map(({ pair }) => nodePairKey(pair)));
  const reported = attempts.filter((attempt) => attempt.result && isCurrent(attempt));
  const outcomes = outcomesOf(reported.filter((attempt) => !isInconclusive(attempt)));
  const paths = pathsByNodes(outcomes.filter(({ sent }) => sent > 0));
  const lateTargets = reported.filter(isInconclusive).map(({ pair }) => pair.to);
  const problems = [
    ...hosts.filter((host) => !isUp(host) || didNotReport(host)).map(nodeProblem),
    ...lateSetupProblems(lateTargets.filter((target) => !didNotReport(target))),
    ...unconfirmedProblems(unconfirmed.size),
    ...outcomes.filter(({ sent }) => sent === 0).map(sourceProblem),
    ...paths.flatMap((pairPaths) => diagnosePaths(pairPaths, vxlanPort)),
  ];
  // Deduplicate, because one cause often affects several networks.
  const distinct = new Map(problems.map((problem) => [problem.problem, problem]));
  return {
    paths: paths.flat().map(summaryOf),
    problems: [...distinct.values()].slice(0, problemsMax),
    omitted: plan.omitted + omitted,
    warnings: [],
  };
}

function isUp({ node, address }: Member): boolean {
  return node.status?.state !== "DOWN" && address !== "";
}

/** A task that has stopped during the check says nothing about the network. Members without a task id are nodes. */
function stillRuns({ taskId }: Member, view: StoreView): boolean {
  const task = view.get("task", taskId);
  return taskId === "" || (task !== undefined && isServing(task));
}

/** A failed probe proves nothing if its target may not have been set up yet. */
function isInconclusive(attempt: Attempt): boolean {
  return !attempt.wasSetUp && symptomsOf(attempt) !== "";
}

function nodeProblem(host: Member): NetworkProblem {
  const name = hostnameOf(host.node);
  const remedy = "Make sure that skepd runs there, has the managers' version, and reaches them.";
  if (!isUp(host))
    return { kind: "node", problem: `Node ${name} is down and was not probed.`, remedy };
  return {
    kind: "node",
    problem: `Node ${name} did not report its probes in time, so the paths from it are unchecked.`,
    remedy: `${remedy} If the node is overloaded, check again when it is less busy.`,
  };
}

// A problem, so that no client shows the network as fine.
function lateSetupProblems(targets: readonly Member[]): NetworkProblem[] {
  if (targets.length === 0) return [];
  const names = [...new Set(targets.map(({ node }) => hostnameOf(node)))].sort(byText);
  const nodes = names.length > namedNodesMax ? `${names.length} nodes` : names.join(", ");
  return [
    {
      kind: "unchecked",
      problem: `Some paths to ${nodes} are unchecked, because the temporary network ${testNetworkId} was set up too late there.`,
      remedy:
        "This is a sign of load, not of a broken path. Check again when the nodes are less busy.",
    },
  ];
}

function unconfirmedProblems(nodePairs: number): NetworkProblem[] {
  if (nodePairs === 0) return [];
  return [
    {
      kind: "unchecked",
      problem: `Some paths between ${nodePairs === 1 ? "two nodes" : `${nodePairs} pairs of nodes`} are unchecked: their probes failed under the check's load, with no time to repeat them.`,
      remedy: "Fix the other problems, if any. Then check again, or check one network at a time.",
    },
  ];
}

function sourceProblem({ from, error }: ProbeOutcome): NetworkProblem {
  return {
    kind: "node",
    problem: `No probe could be sent from ${from.name}: ${error}.`,
    remedy: `Run "skep system doctor" on ${hostnameOf(from.node)}, and read the log of its daemon.`,
  };
}
