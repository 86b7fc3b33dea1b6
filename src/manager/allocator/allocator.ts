import { isDeepStrictEqual } from "node:util";
import type { Endpoint } from "../../gen/skep/Endpoint.ts";
import type { Network } from "../../gen/skep/Network.ts";
import type { NetworkAttachment } from "../../gen/skep/NetworkAttachment.ts";
import type { Service } from "../../gen/skep/Service.ts";
import { isEncrypted } from "../../model/networks/encrypted-network.ts";
import { isOverlay } from "../../model/networks/network-drivers.ts";
import type { StoreView } from "../../store/store-view.ts";
import { type AllocationRefusal, allocateNetwork, isAllocated } from "./allocate-network.ts";
import { allocateEndpoint, ingressFullMessage, usesIngress } from "./allocate-service.ts";
import { allocateAttachments, awaitsAllocation, endpointOfTask } from "./allocate-task.ts";
import { allocationsIn } from "./allocations.ts";
import { Ledger } from "./ledger.ts";
import { PassNetworks } from "./pass-networks.ts";

/** What the allocator assigns to an object, to be written to the store. */
export type Grant =
  | { readonly kind: "network"; readonly id: string; readonly network: Network }
  | { readonly kind: "node"; readonly id: string; readonly attachments: NetworkAttachment[] }
  | {
      readonly kind: "service";
      readonly id: string;
      readonly specVersion: number;
      readonly endpoint: Endpoint;
    }
  | {
      readonly kind: "task";
      readonly id: string;
      readonly attachments: NetworkAttachment[];
      readonly endpoint: Endpoint | null;
    }
  /** The task keeps waiting. The reason is written to its `status.err`. */
  | ({ readonly kind: "taskError"; readonly id: string } & AllocationRefusal);

/** The tables that the allocator handles. */
export type AllocatedTable = "network" | "node" | "service" | "task";

/** Maximum number of tasks in one pass. The next pass handles the rest. */
const tasksPerPassMax = 1000;
/**
 * Fraction of the ingress network's addresses reserved for services and tasks. Nodes must not take them all, because a
 * node's ingress address is useless if no task can get one.
 */
const taskShare = 1 / 8;

/**
 * Decides which object gets which addresses, ports and identifiers. It keeps a ledger of all allocations, and a list of
 * the objects that changed or wait. Everything else comes from the view that it is given. It does no IO.
 */
export class Allocator {
  #ledger = new Ledger();
  readonly #dirty = byTable(() => new Set<string>());
  /** Objects that could not be allocated, with the reason. */
  readonly #waiting = byTable(() => new Map<string, AllocationRefusal>());
  /** The last reported reason for each waiting object. */
  readonly #reported = new Map<string, string>();
  /** Services that publish ports through the routing mesh, or have routes. */
  readonly #publishing = new Set<string>();
  readonly #report: (object: { table: AllocatedTable; id: string; reason: string }) => void;

  /** `report` is called with the reason why an object other than a task must wait. */
  constructor(
    report: (object: { table: AllocatedTable; id: string; reason: string }) => void = () => {},
  ) {
    this.#report = report;
  }

  /** Must be called when an object was created, changed or removed. */
  markDirty(table: AllocatedTable, id: string): void {
    this.#dirty[table].add(id);
  }

  /** Reads the whole store again. */
  reset(view: StoreView): void {
    this.#ledger = new Ledger();
    this.#publishing.clear();
    for (const table of tables) {
      this.#dirty[table].clear();
      this.#waiting[table].clear();
      for (const object of view.all(table)) this.#dirty[table].add(object.id);
    }
    // Stopped tasks can keep their addresses for `forwarding`. Move these tasks to the end of the set, so that they
    // lose any conflict: in state that an earlier version has stored, their addresses may have been reassigned.
    for (const { id, forwarding } of view.all("task")) {
      if (forwarding && this.#dirty.task.delete(id)) this.#dirty.task.add(id);
    }
    // Networks must come first, because addresses belong to their subnets.
    for (const network of view.all("network")) this.#ledger.addNetwork(network);
  }

  /** Whether there are changed objects to handle. */
  get hasWork(): boolean {
    return tables.some((table) => this.#dirty[table].size > 0);
  }

  /** Decides the next grants. The caller must write them to the store and then call `settle` with them. */
  pass(view: StoreView): Grant[] {
    const retry = this.#readChanges(view);
    const takePendingIds = (table: AllocatedTable): string[] => {
      const ids = new Set(this.#dirty[table]);
      this.#dirty[table].clear();
      if (retry) for (const id of this.#waiting[table].keys()) ids.add(id);
      return [...ids];
    };
    const networks = new PassNetworks(view);
    const endpoints = new Map<string, Endpoint>();
    return [
      ...this.#allocateNetworks(view, takePendingIds("network"), networks),
      ...this.#allocateNodes(view, takePendingIds("node"), networks),
      ...this.#allocateServices(view, takePendingIds("service"), networks, endpoints),
      ...this.#allocateTasks(view, takePendingIds("task"), networks, endpoints),
    ];
  }

  /** Must be called after the grants were written or have failed. It updates the ledger to what the store contains. */
  settle(view: StoreView, grants: readonly Grant[]): void {
    for (const grant of grants) {
      if (grant.kind === "network") {
        const network = view.get("network", grant.id);
        if (network === undefined || !isAllocated(network)) this.#ledger.removeNetwork(grant.id);
      } else if (grant.kind !== "taskError") {
        this.#syncLedger(view, grant.kind, grant.id);
      }
    }
  }

  /** Updates the ledger for changed objects. Returns true when allocations that failed before may succeed now. */
  #readChanges(view: StoreView): boolean {
    let retry = false;
    for (const id of this.#dirty.network) {
      const network = view.get("network", id);
      if (network === undefined) this.#ledger.removeNetwork(id);
      else this.#ledger.addNetwork(network);
      // Nodes get addresses on an encrypted ingress network even without published ports; see `#allocateNodes`.
      const isEncryptedIngress = network?.spec?.ingress && isEncrypted(network);
      if (isEncryptedIngress && isAllocated(network))
        for (const node of view.all("node")) this.markDirty("node", node.id);
      retry = true;
    }
    if (this.#dirty.service.size > 0) {
      retry = true;
      this.#readPublishing(view);
    }
    for (const table of ["node", "service", "task"] as const) {
      for (const id of this.#dirty[table]) if (this.#syncLedger(view, table, id)) retry = true;
    }
    return retry;
  }

  #readPublishing(view: StoreView): void {
    const before = this.#publishing.size;
    for (const id of this.#dirty.service) {
      const service = view.get("service", id);
      if (service !== undefined && !service.pendingDelete && usesIngress(service)) {
        this.#publishing.add(id);
      } else this.#publishing.delete(id);
    }
    // Once a service publishes a port, every node needs an address on the ingress network.
    if (before === 0 && this.#publishing.size > 0) {
      for (const node of view.all("node")) this.markDirty("node", node.id);
    }
  }

  /** Copies the object's allocations from the store to the ledger. Returns true if that freed an address or port. */
  #syncLedger(view: StoreView, table: "node" | "service" | "task", id: string): boolean {
    return this.#ledger.setAllocations(id, allocationsIn(view, table, id));
  }

  #allocateNetworks(view: StoreView, ids: readonly string[], networks: PassNetworks): Grant[] {
    const grants: Grant[] = [];
    for (const id of ids) {
      const network = view.get("network", id);
      this.#waiting.network.delete(id);
      if (network === undefined || network.pendingDelete) {
        this.#reported.delete(id);
        continue;
      }
      if (!isOverlay(network) || isAllocated(network)) continue;
      const outcome = allocateNetwork(network, view.cluster(), this.#ledger, view.all("node"));
      if ("refused" in outcome) this.#markWaiting("network", id, outcome);
      else {
        networks.add(outcome.granted);
        grants.push({ kind: "network", id, network: outcome.granted });
        if (network.spec?.ingress)
          for (const node of view.all("node")) this.markDirty("node", node.id);
      }
    }
    return grants;
  }

  /**
   * Allocates the nodes' addresses on the ingress network, through which they forward connections to published ports.
   * Without such ports, no node needs one. If the network is encrypted they get one nevertheless, so that a tunnel that
   * does not work is noticed before the first service.
   */
  #allocateNodes(view: StoreView, ids: readonly string[], networks: PassNetworks): Grant[] {
    const { ingress } = networks;
    const grants: Grant[] = [];
    for (const id of ids) {
      const node = view.get("node", id);
      this.#waiting.node.delete(id);
      if (node === undefined || ingress === undefined) continue;
      const attachedNetworkIds = node.attachments.map(({ networkId }) => networkId);
      if (attachedNetworkIds.length === 1 && attachedNetworkIds[0] === ingress.id) continue;
      if (this.#publishing.size === 0 && !isEncrypted(ingress)) {
        // The node's old address belonged to a network that was removed.
        if (attachedNetworkIds.length > 0) grants.push({ kind: "node", id, attachments: [] });
        continue;
      }
      const address = this.#ledger.takeAddress(ingress.id, id, 4, taskShare);
      if (address === undefined)
        this.#waiting.node.set(id, { refused: ingressFullMessage(ingress) });
      else {
        const attachment = { networkId: ingress.id, addresses: [address], aliases: [] };
        grants.push({ kind: "node", id, attachments: [attachment] });
      }
    }
    if (ingress !== undefined) this.#reportNodes(ingress);
    return grants;
  }

  /** Reports that some nodes lack an ingress address. The report is not repeated until every node has had one again. */
  #reportNodes(ingress: Network): void {
    if (this.#waiting.node.size === 0) this.#reported.delete(ingress.id);
    else if (!this.#reported.has(ingress.id)) {
      const reason = ingressFullMessage(ingress);
      this.#reported.set(ingress.id, reason);
      this.#report({ table: "network", id: ingress.id, reason });
    }
  }

  #allocateServices(
    view: StoreView,
    ids: readonly string[],
    networks: PassNetworks,
    endpoints: Map<string, Endpoint>,
  ): Grant[] {
    const grants: Grant[] = [];
    for (const id of ids) {
      const service = view.get("service", id);
      this.#waiting.service.delete(id);
      if (service === undefined || service.pendingDelete) {
        this.#reported.delete(id);
        continue;
      }
      const outcome = allocateEndpoint(service, networks, this.#ledger);
      if ("refused" in outcome) {
        // Release anything that the failed attempt has already taken.
        this.#syncLedger(view, "service", id);
        this.#markWaiting("service", id, outcome);
        continue;
      }
      this.#reported.delete(id);
      if (!isDeepStrictEqual(outcome.granted, service.endpoint)) {
        endpoints.set(id, outcome.granted);
        const specVersion = service.specVersion?.index ?? 0;
        grants.push({ kind: "service", id, specVersion, endpoint: outcome.granted });
      }
    }
    return grants;
  }

  #allocateTasks(
    view: StoreView,
    ids: readonly string[],
    networks: PassNetworks,
    endpoints: ReadonlyMap<string, Endpoint>,
  ): Grant[] {
    const grants: Grant[] = [];
    for (const id of ids) {
      if (grants.length >= tasksPerPassMax) {
        this.#dirty.task.add(id);
        continue;
      }
      const task = view.get("task", id);
      this.#waiting.task.delete(id);
      if (task === undefined || !awaitsAllocation(task)) continue;
      const service = task.serviceId === "" ? undefined : view.get("service", task.serviceId);
      const serviceRefusal = this.#reasonToWait(task.serviceId, service, endpoints);
      const outcome = serviceRefusal ?? allocateAttachments(task, service, networks, this.#ledger);
      if ("refused" in outcome) {
        // Release anything that the failed attempt has already taken.
        this.#syncLedger(view, "task", id);
        this.#waiting.task.set(id, outcome);
        if (task.status?.err !== outcome.refused) {
          grants.push({ kind: "taskError", id, ...outcome });
        }
        continue;
      }
      const serviceEndpoint = endpoints.get(task.serviceId) ?? service?.endpoint ?? null;
      const endpoint = serviceEndpoint && endpointOfTask(task, serviceEndpoint);
      grants.push({ kind: "task", id, attachments: outcome.granted, endpoint });
    }
    return grants;
  }

  /** The reason why the task must wait for its service; undefined when it need not. */
  #reasonToWait(
    serviceId: string,
    service: Service | undefined,
    endpoints: ReadonlyMap<string, Endpoint>,
  ): AllocationRefusal | undefined {
    // A standalone task has no service to wait for.
    if (serviceId === "") return undefined;
    if (service === undefined) return { refused: "its service does not exist" };
    const reason = this.#waiting.service.get(serviceId);
    if (reason !== undefined) return reason;
    if (service.endpoint !== null || endpoints.has(serviceId)) return undefined;
    return { refused: "its service has no endpoint yet" };
  }

  #markWaiting(table: AllocatedTable, id: string, refusal: AllocationRefusal): void {
    const reason = refusal.refused;
    if (this.#reported.get(id) !== reason) this.#report({ table, id, reason });
    this.#reported.set(id, reason);
    this.#waiting[table].set(id, refusal);
  }
}

const tables = ["network", "node", "service", "task"] as const;

function byTable<T>(create: () => T): Record<AllocatedTable, T> {
  return { network: create(), node: create(), service: create(), task: create() };
}
