import { shellWord } from "../../../../base/shell-word.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { Placement } from "../../../../gen/skep/Placement.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { matchesConstraints, parseConstraint } from "../../../../model/constraint.ts";
import { desiredReplicas } from "../../../../model/service-mode.ts";
import type { NodeInfo } from "../../../../scheduler/node-info.ts";
import { nodeWithout } from "../../../../scheduler/node-without.ts";
import { Pipeline } from "../../../../scheduler/pipeline.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import {
  addHostCommand,
  composeFileReminder,
  nodeCliRef,
  serviceDisplayName,
} from "./remedy-text.ts";

/** Suggests the smallest change that would let the scheduler place the task on one of the other nodes. */
export function placementRemedy(
  view: StoreView,
  service: Service,
  task: Task,
  others: readonly NodeInfo[],
): string {
  const pipeline = new Pipeline(task);
  const inactive = others.find(
    (info) => info.node.spec?.availability !== "ACTIVE" && pipeline.fits(asActive(info)),
  );
  if (inactive)
    return `run "skep node update --availability active ${nodeCliRef(view, inactive.node)}"`;
  const updateAdvice = (flags: string) =>
    `"skep service update ${flags} ${serviceDisplayName(service)}"${composeFileReminder(service)}`;
  const constraints = task.spec?.placement?.constraints ?? [];
  // A node that only the constraints exclude.
  const [excluded] = nodesFittingWith(task, { constraints: [] }, others);
  const unmet = constraints.filter(
    (text) => excluded && !matchesConstraints([parseConstraint(text)], excluded),
  );
  if (excluded && unmet.length > 0) {
    const labels = unmet.flatMap((text) => missingLabel(text, excluded) ?? []);
    const ref = nodeCliRef(view, excluded);
    return labels.length === unmet.length
      ? `if node ${ref} suits it, run "skep node update ${flagsOf("--label-add", labels)} ${ref}"`
      : `if it may run elsewhere, run ${updateAdvice(flagsOf("--constraint-rm", unmet))}`;
  }
  const addHostText = `add a host ${constraints.length > 0 ? "that meets its constraints " : ""}with ${addHostCommand}`;
  const nodesAtReplicaLimit = task.spec?.placement?.maxReplicasPerNode
    ? nodesFittingWith(task, { maxReplicasPerNode: 0 }, others).length
    : 0;
  if (nodesAtReplicaLimit === 0) return addHostText;
  const neededPerNode = Math.ceil(desiredReplicas(service) / nodesAtReplicaLimit);
  return `${addHostText}, or run ${updateAdvice(`--replicas-max-per-node ${neededPerNode}`)}`;
}

function asActive(info: NodeInfo): NodeInfo {
  const { node } = info;
  return {
    ...nodeWithout(info, () => false), // Copies the info, and removes no task.
    node: { ...node, spec: node.spec && { ...node.spec, availability: "ACTIVE" } },
  };
}

function nodesFittingWith(
  task: Task,
  change: Partial<Placement>,
  infos: readonly NodeInfo[],
): Node[] {
  if (!task.spec?.placement) return [];
  const pipeline = new Pipeline({
    ...task,
    spec: { ...task.spec, placement: { ...task.spec.placement, ...change } },
  });
  return infos.filter((info) => pipeline.fits(info)).map(({ node }) => node);
}

// The label that would satisfy the constraint. Never suggests overwriting a label, since other services may depend on
// it.
function missingLabel(constraint: string, node: Node): string | undefined {
  const [, key, value] = /^node\.labels\.(\S+?)\s*==\s*(.+)$/.exec(constraint.trim()) ?? [];
  return key === undefined || key in (node.spec?.annotations?.labels ?? {})
    ? undefined
    : `${key}=${value}`;
}

function flagsOf(flag: string, values: readonly string[]): string {
  return values.map((value) => `${flag} ${shellWord(value)}`).join(" ");
}
