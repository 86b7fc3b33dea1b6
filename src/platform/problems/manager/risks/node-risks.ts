import { fewNames } from "../../../../base/lists.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { NodeForecast } from "../../../../gen/skep/NodeForecast.ts";
import type { QuorumRisk } from "../../../../gen/skep/QuorumRisk.ts";
import { featureNames, hasFeature } from "../../../../model/features/features.ts";
import { hostnameOf, isDown } from "../../../../model/volumes/copies.ts";
import { acceptsTasks, isUp } from "../../../../scheduler/filters/ready.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { majorityOf, votersOf } from "../detection/node-problems.ts";
import { nodeCliRef } from "./remedy-text.ts";

/** The minimum number of managers that tolerates one failure. */
const managersMin = 3;

/** Returns a risk if losing this node would lose the Raft quorum. */
export function quorumRisk(view: StoreView, node: Node): QuorumRisk | null {
  if (!isReachable(node)) return null;
  const voters = votersOf(view);
  const managers = voters.length;
  const left = voters.filter(isReachable).length - 1;
  const needed = majorityOf(voters);
  if (left >= needed) return null;
  const cause =
    managers === 1
      ? "the swarm loses its only manager"
      : `the quorum is lost, with ${left} of ${managers} managers left and ${needed} needed`;
  const text = `${cause}: no task is replaced, no address moves, and nothing can be changed`;
  return { risk: { text, remedy: quorumRemedy(view, voters) }, managers, left, needed };
}

/** Reports why the node cannot take over tasks right now: it is down, drained or paused. */
export function availabilityRisks(
  view: StoreView,
  node: Node,
): Pick<NodeForecast, "down" | "availability"> {
  const ref = nodeCliRef(view, node);
  const { availability = "ACTIVE" } = node.spec ?? {};
  const down = {
    text: "it is down",
    remedy: `start its host, or give it up with "skep node retire ${ref}"`,
  };
  const idle = {
    text: `it is ${availability === "DRAIN" ? "drained" : "paused"}, so it takes over no tasks`,
    remedy: `run "skep node update --availability active ${ref}"`,
  };
  return {
    down: isDown(node) ? down : null,
    availability: availability === "ACTIVE" ? null : idle,
  };
}

function quorumRemedy(view: StoreView, voters: readonly Node[]): string {
  const refs = (nodes: readonly Node[]) => nodes.map((node) => nodeCliRef(view, node)).join(" ");
  const missing = voters.filter((node) => !isReachable(node));
  const shortfall = Math.max(0, managersMin - (voters.length - missing.length));
  // A worker that is older than the managers may lack a feature in use, and its promotion would be refused.
  const managerFeatures = featureNames.filter((feature) =>
    voters.every(({ description }) => hasFeature(description, feature)),
  );
  const isOutdated = ({ description }: Node) =>
    managerFeatures.some((feature) => !hasFeature(description, feature));
  const workersToPromote = [...view.all("node")]
    .filter((node) => node.managerStatus === null && isUp(node))
    .sort(
      (a, b) =>
        Number(isOutdated(a)) - Number(isOutdated(b)) ||
        Number(acceptsTasks(b)) - Number(acceptsTasks(a)) ||
        (hostnameOf(a) < hostnameOf(b) ? -1 : 1),
    )
    .slice(0, shortfall);
  const newHostPlaceholders = Array.from(
    { length: shortfall - workersToPromote.length },
    (_, index) => `HOST${index + 1}`,
  );
  const commands = [
    missing.length > 0 && `skep node demote ${refs(missing)}`,
    workersToPromote.some(isOutdated) && "skep node upgrade",
    newHostPlaceholders.length > 0 &&
      `skep node add ${newHostPlaceholders.map((host) => `ssh://${host}`).join(" ")}`,
    shortfall > 0 &&
      `skep node promote ${[refs(workersToPromote), ...newHostPlaceholders].join(" ").trim()}`,
  ];
  const run = `run ${commands
    .filter(Boolean)
    .map((command) => `"${command}"`)
    .join(", then ")}`;
  return missing.length > 0 ? `bring back ${fewNames(missing.map(hostnameOf))}, or ${run}` : run;
}

function isReachable({ managerStatus }: Node): boolean {
  return managerStatus?.reachability === "REACHABLE";
}
