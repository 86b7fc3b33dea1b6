import type { Assignment } from "../../gen/skep/Assignment.ts";
import type { AssignmentChange } from "../../gen/skep/AssignmentChange.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { StoreView } from "../../store/store-view.ts";
import { withoutSources } from "../common/file-references.ts";
import type { AssignmentIndex, AssignmentPart, Scope } from "./assignment-index.ts";
import {
  type ItemKey,
  isAllocated,
  isAssigned,
  networkItem,
  splitKey,
} from "./assignment-items.ts";
import {
  byKind,
  changeOf,
  interestsOf,
  type NodeInterests,
  networkOfEndpoint,
  noInterests,
  symmetricDifference,
  taskItem,
} from "./assignments.ts";
import { networkSenders } from "./vxlan-senders.ts";

/** The data that messages are created from. */
export interface AssignmentSource {
  readonly view: StoreView;
  readonly index: AssignmentIndex;
  /** Tasks whose shutdown is delayed until other nodes have stopped sending them traffic. */
  readonly held: { has(taskId: string): boolean };
}

/** Tracks which assignments a node has received, and which of them may have changed. It does no IO. */
export class NodeAssignments {
  readonly nodeId: string;
  readonly #sent = new Map<ItemKey, Assignment>();
  readonly #dirty = new Set<ItemKey>();
  /** The ids of the tasks, secrets, configs and networks that the node needs. */
  #interests: NodeInterests = noInterests;
  #preflightTasks: readonly Task[] = [];
  #interestsDirty = true;
  /** The assignment plugins whose items this node receives. */
  readonly #parts = new Map<Scope, AssignmentPart>();
  #sequence = 0;

  constructor(nodeId: string) {
    this.nodeId = nodeId;
  }

  get interests(): NodeInterests {
    return this.#interests;
  }

  /** The number of the last message. */
  get sequence(): number {
    return this.#sequence;
  }

  /** Whether the first message, with the complete set, was created. */
  get isComplete(): boolean {
    return this.#sequence > 0;
  }

  /** Whether the node belongs to a scope. */
  isIn(scope: Scope): boolean {
    if (scope === "all" || scope === `node/${this.nodeId}`) return true;
    if (this.#parts.has(scope)) return true;
    return (
      scope.startsWith("network/") && this.#interests.networks.has(scope.slice("network/".length))
    );
  }

  markDirty(key: ItemKey): void {
    this.#dirty.add(key);
  }

  /** Must be called when the node's own tasks, or the ingress networks, have changed. */
  markInterestsDirty(): void {
    this.#interestsDirty = true;
  }

  /** Returns the changes since the last message, and records them as sent. The first call returns the complete set. */
  collect(source: AssignmentSource): AssignmentChange[] {
    if (this.#interestsDirty) this.#updateInterests(source);
    this.#updateParts(source);
    if (!this.isComplete) {
      for (const key of source.index.keysOf("all")) this.#dirty.add(key);
    }
    const changes: AssignmentChange[] = [];
    for (const key of this.#dirty) {
      const item = this.#itemOf(key, source);
      const change = changeOf(key, this.#sent.get(key), item);
      if (change === undefined) continue;
      if (item === undefined) this.#sent.delete(key);
      else this.#sent.set(key, item);
      changes.push(change);
    }
    this.#dirty.clear();
    if (changes.length > 0 || !this.isComplete) this.#sequence += 1;
    return changes.sort(byKind);
  }

  #updateInterests({ view, index }: AssignmentSource): void {
    this.#interestsDirty = false;
    const before = this.#interests;
    this.#preflightTasks = index.preflights.copiesFor(this.nodeId, view);
    const tasks = view.tasksOfNode(this.nodeId).concat(this.#preflightTasks);
    const after = interestsOf(tasks, index.ingressNetworks);
    // Reuse the old set if nothing changed, so that the new one is garbage collected cheaply in V8's young generation.
    const markChangesDirty = (
      kind: "task" | "secret" | "config" | "network",
    ): ReadonlySet<string> => {
      const [old, current] = [before[`${kind}s`], after[`${kind}s`]];
      const changed = symmetricDifference(old, current);
      for (const id of changed) {
        this.#dirty.add(`${kind}/${id}`);
        if (kind === "network")
          for (const key of index.keysOf(`network/${id}`)) this.#dirty.add(key);
      }
      return changed.length === 0 ? old : current;
    };
    this.#interests = {
      tasks: markChangesDirty("task"),
      secrets: markChangesDirty("secret"),
      configs: markChangesDirty("config"),
      networks: markChangesDirty("network"),
    };
  }

  #updateParts({ view, index }: AssignmentSource): void {
    for (const part of index.parts) {
      const isIncluded = part.includes(view, this.nodeId);
      if (isIncluded === this.#parts.has(part.scope)) continue;
      if (isIncluded) this.#parts.set(part.scope, part);
      else this.#parts.delete(part.scope);
      for (const key of part.keys(view)) this.#dirty.add(key);
    }
  }

  #itemOf(key: ItemKey, { view, index, held }: AssignmentSource): Assignment | undefined {
    const { kind, id } = splitKey(key);
    switch (kind) {
      case "task": {
        const task = view.get("task", id) ?? this.#preflightTasks.find((copy) => copy.id === id);
        if (task === undefined || task.nodeId !== this.nodeId || !isAssigned(task))
          return undefined;
        return taskItem(task, held.has(id));
      }
      case "secret": {
        const secret = this.#interests.secrets.has(id) ? view.get("secret", id) : undefined;
        return secret === undefined
          ? undefined
          : { secret: withoutSources(secret), item: "secret" };
      }
      case "config": {
        const config = this.#interests.configs.has(id) ? view.get("config", id) : undefined;
        return config === undefined
          ? undefined
          : { config: withoutSources(config), item: "config" };
      }
      case "network":
        return this.#networkItem(id, view, index);
      case "endpoint": {
        const isRelevant = this.#interests.networks.has(networkOfEndpoint(key));
        const endpoint = isRelevant ? index.endpoint(id) : undefined;
        if (endpoint === undefined) return undefined;
        return { endpoint: index.tunnels.endpoint(endpoint, this.nodeId, view), item: "endpoint" };
      }
      case "service": {
        const service = index.service(id);
        if (service === undefined) return undefined;
        const isRelevant = [...service.scopes].some((scope) => this.isIn(scope));
        return isRelevant ? { service: service.item, item: "service" } : undefined;
      }
      default:
        return [...this.#parts.values()]
          .map((part) => part.itemOf(key, this.nodeId, view))
          .find(Boolean);
    }
  }

  #networkItem(id: string, view: StoreView, index: AssignmentIndex): Assignment | undefined {
    const network = this.#interests.networks.has(id) ? view.get("network", id) : undefined;
    if (network === undefined || !isAllocated(network)) return undefined;
    const vxlanPort = view.cluster()?.networkDefaults?.vxlanPort ?? 0;
    const node = view.get("node", this.nodeId);
    const item = index.tunnels.network(networkItem(network, node, vxlanPort), this.nodeId, view);
    // Tunnel keys are created shortly after encryption is enabled. Until then, keep the last sent assignment, so that
    // the node does not tear down the network.
    if (item === undefined) return this.#sent.get(`network/${id}`);
    return { network: { ...item, ...networkSenders(view.cluster()) }, item: "network" };
  }
}
