import { fewNames } from "../../../../base/lists.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import { logCollectorOf } from "../../../../model/log-collector.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { problemOf, swarmSubject, withSources } from "./problem.ts";

const namedMax = 5;

/** Reports logs not reaching the cluster's log collector. All affected nodes are combined into one problem. */
export function collectorProblems(view: StoreView): Problem[] {
  const collector = logCollectorOf(view.cluster()?.spec);
  if (collector === undefined) return [];
  const waiting = [...view.all("node")]
    .filter(({ status, description }) => status?.state !== "DOWN" && description?.logCollectorFault)
    .sort((a, b) => hostnameOf(a).localeCompare(hostnameOf(b)));
  if (waiting.length === 0) return [];
  const faults = new Set(waiting.map(({ description }) => description?.logCollectorFault));
  const text = `the logs of ${namesOf(waiting)} wait for the collector ${collector.address}: ${[...faults].join("; ")}`;
  const nodeIds = waiting.map(({ id }) => id);
  return [withSources(problemOf(swarmSubject, "log-collector", text), nodeIds)];
}

function namesOf(nodes: readonly Node[]): string {
  return `${nodes.length === 1 ? "node" : "nodes"} ${fewNames(nodes.map(hostnameOf), namedMax)}`;
}
