import type { ContainerLink } from "../../model/containers/container-link.ts";
import type { NamedEndpoint, NamedNetwork, NamedService, NameSources } from "../name-index.ts";
import type { ZoneOwner } from "../zone.ts";

// Daemons and resolvers of different versions exchange these types as JSON, so only optional fields may be added.

/**
 * Where names come from: the leader ("swarm"), tasks on node-local networks ("taskLinks"), or standalone containers
 * ("local").
 */
export type NameScope = "swarm" | "taskLinks" | "local";

/** Identifies a process despite pid reuse. */
export interface ProcessRef {
  readonly pid: number;
  readonly startTicks: string;
}

/** How names are resolved in one sandbox (a container's network namespace). */
export interface SandboxSpec {
  readonly namespacePath: string;
  readonly owner: ZoneOwner;
  /** Queries wait in the sockets until the resolver has the names of all these scopes. */
  readonly scopes: readonly NameScope[];
  /** The container's custom DNS servers, queried from inside its sandbox. Empty to use the node's. */
  readonly upstreams: readonly string[];
  readonly links?: readonly ContainerLink[];
}

export interface Sandbox extends SandboxSpec {
  /** Distinguishes the namespace from a later one at the same path. */
  readonly namespaceInode: number;
  /** The container's conmon, which may hold a socket of the resolver (`copyConmonSocket`). */
  readonly conmon?: ProcessRef | undefined;
}

export interface ScopeNames extends NameSources {
  /**
   * False if the daemon has only loaded these names from disk. An incomplete set never removes names from the resolver.
   */
  readonly isComplete: boolean;
}

/** All that the resolver needs to answer queries. */
export interface ResolverState {
  /** The node's name servers, as "address" or "address:port"; empty for those of the host's resolv.conf. */
  readonly upstreams: readonly string[];
  readonly names: ReadonlyMap<NameScope, ScopeNames>;
  readonly sandboxes: ReadonlyMap<string, Sandbox>;
}

/** New values by id; null removes an entry. */
type Changes<V> = readonly (readonly [string, V | null])[];

/** A change of the state. Scopes and sandboxes that it does not mention stay as they are. */
export interface StateUpdate {
  readonly upstreams: readonly string[];
  readonly names: readonly {
    readonly scope: NameScope;
    readonly replacesAll: boolean;
    readonly network: Changes<NamedNetwork>;
    readonly endpoint: Changes<NamedEndpoint>;
    readonly service: Changes<NamedService>;
  }[];
  readonly sandboxes: Changes<Sandbox>;
}

export const emptyState: ResolverState = { upstreams: [], names: new Map(), sandboxes: new Map() };

const noNames: ScopeNames = {
  network: new Map(),
  endpoint: new Map(),
  service: new Map(),
  isComplete: false,
};

/** Computes the update from `sent` to `desired`. The resolver may also hold state from an earlier daemon. */
export function planUpdate(sent: ResolverState, desired: ResolverState): StateUpdate {
  const names = [...desired.names].flatMap(([scope, after]) => {
    const previous = sent.names.get(scope);
    const replacesAll = after.isComplete && previous?.isComplete !== true;
    const before = replacesAll ? noNames : (previous ?? noNames);
    const changes = {
      network: changesOf(before.network, after.network, networkFields, after.isComplete),
      endpoint: changesOf(before.endpoint, after.endpoint, endpointFields, after.isComplete),
      service: changesOf(before.service, after.service, serviceFields, after.isComplete),
    };
    // A scope's first update is sent even if it is empty, because queries wait for it.
    const isChanged = before === noNames || Object.values(changes).some(({ length }) => length > 0);
    return isChanged ? { scope, replacesAll, ...changes } : [];
  });
  const sandboxes = changesOf(sent.sandboxes, desired.sandboxes, (sandbox) => sandbox, true);
  return { upstreams: desired.upstreams, names, sandboxes };
}

/** Returns the new state. Unchanged objects keep their identity, so that indexes process only the changes. */
export function applyUpdate(state: ResolverState, update: StateUpdate): ResolverState {
  const names = new Map(state.names);
  for (const { scope, replacesAll, network, endpoint, service } of update.names) {
    const before = replacesAll ? noNames : (names.get(scope) ?? noNames);
    names.set(scope, {
      network: withChanges(before.network, network),
      endpoint: withChanges(before.endpoint, endpoint),
      service: withChanges(before.service, service),
      isComplete: replacesAll || before.isComplete,
    });
  }
  return {
    upstreams: update.upstreams,
    names,
    sandboxes: withChanges(state.sandboxes, update.sandboxes),
  };
}

function changesOf<V>(
  before: ReadonlyMap<string, V>,
  after: ReadonlyMap<string, V>,
  fieldsOf: (value: V) => V,
  removesMissing: boolean,
): Changes<V> {
  if (before === after) return [];
  const changes: [string, V | null][] = [];
  if (removesMissing) for (const id of before.keys()) if (!after.has(id)) changes.push([id, null]);
  for (const [id, value] of after) {
    const previous = before.get(id);
    if (previous === value) continue;
    const fields = fieldsOf(value);
    if (previous === undefined || JSON.stringify(fieldsOf(previous)) !== JSON.stringify(fields))
      changes.push([id, fields]);
  }
  return changes;
}

function withChanges<V>(
  before: ReadonlyMap<string, V>,
  changes: Changes<V>,
): ReadonlyMap<string, V> {
  if (changes.length === 0) return before;
  const after = new Map(before);
  for (const [id, value] of changes) {
    if (value === null) after.delete(id);
    else after.set(id, value);
  }
  return after;
}

// Copies only the fields that DNS needs. The actual objects have many more, which would waste the resolver's memory.
function networkFields(network: NamedNetwork): Required<NamedNetwork> {
  const { id, name, internal, subnet, ipam, ingress = false } = network;
  const configs = (ipam?.configs ?? []).map(({ subnet }) => ({ subnet }));
  return { id, name, internal, subnet, ipam: { configs }, ingress };
}

function endpointFields(endpoint: NamedEndpoint): Required<NamedEndpoint> {
  const { networkId, taskId, taskName, serviceId, address, aliases, serving } = endpoint;
  const { address6 = "", hostname = "" } = endpoint;
  return { networkId, taskId, taskName, serviceId, address, address6, aliases, hostname, serving };
}

function serviceFields(service: NamedService): Required<NamedService> {
  const { id, name, stack = "", mode, virtualIps, aliases } = service;
  return { id, name, stack, mode, virtualIps, aliases };
}
