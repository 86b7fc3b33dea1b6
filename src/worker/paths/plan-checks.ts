import { addressOf } from "../../base/ip.ts";
import type { EndpointAssignment } from "../../gen/skep/EndpointAssignment.ts";
import { asksForEncryption } from "../../model/networks/encrypted-network.ts";
import { maxInnerMtu } from "../../overlay/state/underlay.ts";
import { encryptedMtu } from "../../overlay/tunnel/plan-tunnel.ts";
import type { AssignmentSet } from "../agent/assignment-set.ts";

/** Tasks beyond this limit are not probed individually; only the path to their node is. */
const taskChecksMax = 500;
const sourcesMax = 3;
const mtuMin = 576;

/** Describes one reachability check. A reply from any of its targets is a success. */
export interface CheckPlan {
  /** The path to a node, a single task's address, or the host of a node that the leader has lost contact with. */
  readonly kind: "path" | "task" | "host";
  readonly nodeId: string;
  readonly isEncrypted: boolean;
  readonly targets: readonly Target[];
  /** Whether the targets are known not to filter probes. */
  readonly mustAnswer: boolean;
  /** The tasks to which the check's verdict applies. */
  readonly covers: readonly EndpointAssignment[];
}

export interface Target {
  readonly networkId: string;
  readonly ip: string;
  /** This node's addresses on the network. The other node can only reply to addresses that it knows. */
  readonly sources: readonly string[];
  readonly mtuMax: number;
}

export interface PathCheckInputs {
  readonly nodeId: string;
  /** Whether there is no leader to report which tasks have terminated. */
  readonly isLeaderless: boolean;
  readonly missingNodes: readonly string[];
  /** Whether the check with this key is failing. A failing check continues for as long as it has targets. */
  readonly hasFault: (key: string) => boolean;
}

/** Whether the leader lets traffic go to the endpoint. */
export function isBackend({ serviceId, serving, servesIfReachable }: EndpointAssignment): boolean {
  return serviceId !== "" && (serving || servesIfReachable === true);
}

/** Plans this node's checks. The keys are stable across plans. */
export function planChecks(
  set: Pick<AssignmentSet, "network" | "endpoint">,
  inputs: PathCheckInputs,
): Map<string, CheckPlan> {
  const isEncrypted = ({ networkId }: EndpointAssignment) =>
    asksForEncryption(set.network.get(networkId)?.driverOptions ?? {});
  // A node's own address, which is an endpoint without a task id, comes first because it outlasts all tasks.
  const rank = (assignment: EndpointAssignment) => {
    if (assignment.taskId === "") return 0;
    return isBackend(assignment) ? 1 : 2;
  };
  const endpoints = [...set.endpoint.values()]
    .filter(({ networkId, taskId }) => {
      const network = set.network.get(networkId);
      return network && !network.localSpec && (taskId !== "" || network.ingress);
    })
    .sort((a, b) => rank(a) - rank(b));
  const localByNetwork = Map.groupBy(
    endpoints.filter(({ nodeId }) => nodeId === inputs.nodeId),
    ({ networkId }) => networkId,
  );
  const sources = new Map(
    [...localByNetwork].map(([id, all]) => [
      id,
      all.slice(0, sourcesMax).map(({ address }) => addressOf(address)),
    ]),
  );
  const remote = endpoints.filter(
    (endpoint) => endpoint.nodeId !== inputs.nodeId && localByNetwork.has(endpoint.networkId),
  );

  const checks = new Map<string, CheckPlan>();
  const addCheck = (
    key: string,
    kind: CheckPlan["kind"],
    targets: readonly EndpointAssignment[],
    covers = targets,
  ) => {
    const [first] = targets;
    if (first === undefined) return;
    checks.set(key, {
      kind,
      nodeId: first.nodeId,
      isEncrypted: isEncrypted(first),
      // `probeMtu` is set only for addresses that are known to answer probes.
      mustAnswer: Boolean(first.probeMtu),
      covers: covers.filter(({ taskId }) => taskId !== ""),
      targets: targets.map((target) => ({
        networkId: target.networkId,
        ip: addressOf(target.address),
        sources: sources.get(target.networkId) ?? [],
        mtuMax: mtuMaxOf(target, isEncrypted(target)),
      })),
    });
  };
  const endpointsByPath = Map.groupBy(
    remote,
    (assignment) => `path/${assignment.nodeId}/${isEncrypted(assignment)}`,
  );
  for (const [path, all] of endpointsByPath) {
    // A task that is starting or stopping may have no address in the kernel.
    const present = all.filter((assignment) => assignment.taskId === "" || isBackend(assignment));
    const knownToAnswer = present.filter(({ probeMtu }) => probeMtu);
    // If all targets may filter probes, key the check by task: one task's replies say nothing about its successor.
    const key = knownToAnswer.length > 0 ? path : `${path}/${present[0]?.id}`;
    if (present.some(isBackend) || inputs.hasFault(key))
      addCheck(key, "path", knownToAnswer.length > 0 ? knownToAnswer : present, all);
  }
  // Tasks on down nodes (`servesIfReachable`) are probed individually, because the leader no longer hears of them.
  const probedTasks = remote.filter(
    (assignment) =>
      isBackend(assignment) &&
      (assignment.servesIfReachable ||
        inputs.isLeaderless ||
        inputs.hasFault(`task/${assignment.id}`)),
  );
  for (const assignment of probedTasks.slice(0, taskChecksMax))
    addCheck(`task/${assignment.id}`, "task", [assignment]);
  for (const id of inputs.missingNodes) {
    const onNode = remote.filter(({ nodeId }) => nodeId === id);
    addCheck(`host/${id}`, "host", onNode, []);
  }
  return checks;
}

/** Whether any network changes between encrypted and unencrypted. */
export function switchesEncryption(before: AssignmentSet, after: AssignmentSet): boolean {
  return [...after.network.values()].some(({ id, driverOptions }) => {
    const previous = before.network.get(id)?.driverOptions ?? driverOptions;
    return asksForEncryption(previous) !== asksForEncryption(driverOptions);
  });
}

// Hosts may have different MTUs, and TCP between their tasks then uses the lower one.
function mtuMaxOf({ probeMtu, dataPathAddress }: EndpointAssignment, isEncrypted: boolean): number {
  if (!probeMtu) return Number.POSITIVE_INFINITY;
  const underlay = { local: dataPathAddress, source: "", mtu: probeMtu };
  return Math.max(mtuMin, isEncrypted ? encryptedMtu(underlay) : maxInnerMtu(underlay));
}
