import { composeServiceLabel } from "../../api/syntax/compose-labels.ts";
import { stackLabel } from "../../api/syntax/stack-label.ts";
import { untilAborted } from "../../base/async/deadline.ts";
import { type Clock, sleep } from "../../base/clock.ts";
import { failedPrecondition } from "../../base/errors.ts";
import { addressOf } from "../../base/ip.ts";
import { localNames } from "../../dns/local-names.ts";
import type { ResolverClient } from "../../dns/resolver-client.ts";
import type { ZoneOwner } from "../../dns/zone.ts";
import type { PortStatus } from "../../gen/skep/PortStatus.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { TaskLinks } from "../../local-networks/task-links.ts";
import { drainPeriodMs } from "../../model/networks/balancer-labels.ts";
import { routedPorts } from "../../model/routes/service-routes.ts";
import { containerIdOf, taskName } from "../../model/task-name.ts";
import { nameServersOf } from "../../model/task-options.ts";
import { durationMs } from "../../model/time.ts";
import { drainConnections } from "../../overlay/flows/drain.ts";
import type { Overlay } from "../../overlay/overlay.ts";
import { bridgeGateway } from "../../overlay/state/bridge-addresses.ts";
import { handshakeWaitMs } from "../../overlay/tunnel/first-handshakes.ts";
import { type AssignmentSet, emptyAssignmentSet } from "../agent/assignment-set.ts";
import type { UsableSet } from "../paths/usable-set.ts";
import { planHostPorts, planNetworkState } from "./network-state.ts";
import { planTaskLinks } from "./plan-task-links.ts";
import { stopDelayMs } from "./stop-delay.ts";

const networkTimeoutMs = 30_000;
const pollMs = 50;

export interface TaskNetworkingDeps {
  readonly nodeId: string;
  readonly overlay: Overlay;
  readonly taskLinks: TaskLinks;
  readonly dns: ResolverClient;
  readonly clock: Clock;
}

/** Sets up the assigned networks on this node, and the sandboxes (network namespaces) and DNS of its tasks. */
export class TaskNetworking {
  readonly #deps: TaskNetworkingDeps;
  #set: AssignmentSet = emptyAssignmentSet;
  /** Undefined until the first assignments have arrived since the daemon started. */
  #applied: Promise<void> | undefined;
  /** The networks that an earlier assignments message has already set up in the kernel. */
  #readyNetworks = new Set<string>();

  constructor(deps: TaskNetworkingDeps) {
    this.#deps = deps;
  }

  /** The address at which sandboxes reach their host. */
  get gateway(): string {
    return bridgeGateway(this.#deps.overlay.bridgeSubnet);
  }

  get gatewayIps(): readonly string[] {
    return this.#deps.overlay.hostGatewayIps;
  }

  /** Applies new assignments. Resolves when DNS and load balancers of this node are up to date. */
  apply(set: UsableSet): Promise<void> {
    this.#setAssignments(set);
    const { overlay, nodeId } = this.#deps;
    // A vacant sandbox belongs to a stopped task, and exists only to forward connections.
    const applied = overlay
      .apply(planNetworkState(set, nodeId))
      .then(() => overlay.removeVacantSandboxes((id) => !this.#isForwarding(id)));
    this.#applied = applied;
    const isStillThere = (id: string) => this.#set.network.has(id);
    this.#readyNetworks = new Set([...this.#readyNetworks].filter(isStillThere));
    applied.then(
      () => {
        if (this.#set === set) this.#readyNetworks = new Set(set.network.keys());
      },
      () => this.#readyNetworks.clear(),
    );
    return Promise.all([applied, this.#deps.dns.flush()]).then(() => {});
  }

  /** Sets the assignments that were stored before a restart. The kernel still has their networks. */
  restore(set: AssignmentSet): void {
    this.#setAssignments(set);
  }

  /** Changes the backends of the stored assignments, while no leader has sent new ones. */
  applyStored(set: UsableSet): Promise<void> {
    this.#setAssignments(set);
    return this.#deps.overlay.applyStored(planNetworkState(set, this.#deps.nodeId));
  }

  /** Creates the network namespace of a task with its addresses and its resolver. Returns the namespace's path. */
  async attach(
    task: Task,
    containerId: string,
    hostname: string,
    signal: AbortSignal,
  ): Promise<string> {
    this.#deps.dns.warmUp();
    const ready = this.networksReady(task, signal);
    const isSetUp = task.networks.every(({ networkId }) => this.#readyNetworks.has(networkId));
    if (!isSetUp) await ready;
    // Create the sandbox while the rules for other tasks are still being applied. Wait for both even on failure,
    // because a sandbox must not be removed during its creation.
    const created = this.#createSandbox(task, containerId, hostname);
    await Promise.allSettled([ready, created]);
    await ready;
    return await created;
  }

  async #createSandbox(task: Task, containerId: string, hostname: string): Promise<string> {
    // `attachments` are on overlay networks, and `links` on node-local ones (bridge, macvlan and ipvlan).
    const { attachments, links } = planTaskLinks(task, this.#set);
    const networks = this.#effectiveNetworks(task);
    const internalOnly =
      networks.length > 0 &&
      networks.every(({ networkId }) => this.#set.network.get(networkId)?.internal === true);
    const metadata = task.blocksMetadata ? { blocksMetadata: true } : {};
    const { namespacePath } = await this.#deps.overlay.createSandbox(containerId, attachments, {
      hostPorts: planHostPorts(task),
      external: !internalOnly,
      ...metadata,
    });
    await this.#deps.taskLinks.connect(
      { containerId, name: taskName(task), hostname, taskNamespace: namespacePath, ...metadata },
      links,
    );
    if (links.length > 0) this.#publishLinkNames();
    this.registerWithResolver(task, containerId, namespacePath);
    await this.#deps.dns.waitUntilServed(containerId);
    return namespacePath;
  }

  /** Null unless this node has allocated a host port dynamically. The managers already know fixed ports. */
  portStatus(task: Task): PortStatus | null {
    const requested =
      task.endpoint?.ports.filter(({ publishMode }) => publishMode === "HOST") ?? [];
    if (requested.every(({ publishedPort }) => publishedPort !== 0)) return null;
    const allocated = this.#deps.overlay.hostPortsOf(containerIdOf(task.id));
    const ports = requested.map((port, index) => ({
      ...port,
      publishedPort: allocated[index]?.published ?? 0,
    }));
    return ports.some(({ publishedPort }) => publishedPort === 0) ? null : { ports };
  }

  /** Registers a task's sandbox with the DNS resolver. The sandbox may predate this daemon process. */
  registerWithResolver(task: Task, containerId: string, namespacePath: string): void {
    this.#deps.dns.setSandbox(containerId, {
      namespacePath,
      owner: this.#zoneOwner(task, containerId),
      scopes: ["swarm", "taskLinks"],
      upstreams: nameServersOf(task.spec),
    });
  }

  /**
   * Waits for the stop delay, and then for the task's active connections to finish. A task without networks is in no
   * load balancer, so it has nothing to drain.
   */
  async drain(task: Task, containerId: string, signal: AbortSignal): Promise<void> {
    const delayMs = stopDelayMs(task, this.#set);
    if (delayMs > 0) await sleep(this.#deps.clock, delayMs, signal);
    if (task.networks.length === 0) return;
    const sandbox = this.#deps.overlay.sandboxes().find(({ id }) => id === containerId);
    if (sandbox === undefined) return;
    // The stop may arrive together with new load balancer rules, as after a daemon restart, so wait for those; `apply`
    // reports their errors. A removed node has no services left, and must stop its tasks at once.
    if (this.#set.service.has(task.serviceId))
      await untilAborted(Promise.allSettled([this.#applied]), signal);
    // Prefer the service's current setting, since the task's labels date from its creation.
    const period = this.#set.service.get(task.serviceId)?.drainPeriod;
    const periodMs = durationMs(period, drainPeriodMs(task.serviceAnnotations?.labels));
    const ports = routedPorts(task.serviceAnnotations?.labels);
    const routedAddresses = task.networks
      .filter(({ networkId }) => this.#set.network.get(networkId)?.ingress)
      .flatMap(({ addresses }) => addresses)
      .flatMap((address) => ports.map((port) => `${addressOf(address)}:${port}`));
    await drainConnections(
      { path: sandbox.path, routed: routedAddresses },
      periodMs,
      this.#deps.clock,
      signal,
    );
  }

  async detach(containerId: string): Promise<void> {
    this.#deps.dns.removeSandbox(containerId);
    await this.#deps.taskLinks.disconnect(containerId);
    this.#publishLinkNames();
    if (this.#isForwarding(containerId)) await this.#deps.overlay.vacateSandbox(containerId);
    // The forwarding may have ended meanwhile.
    if (!this.#isForwarding(containerId)) await this.#deps.overlay.removeSandbox(containerId);
  }

  /** Whether a stopped task's sandbox must stay, to forward connections from nodes with stale rules (decision 0193). */
  #isForwarding(containerId: string): boolean {
    for (const { forwarding, taskId } of this.#set.endpoint.values())
      if (forwarding && containerIdOf(taskId) === containerId) return true;
    return false;
  }

  /** Resolves when the task's networks carry traffic. Throws FAILED_PRECONDITION if one is missing for 30 s. */
  async networksReady(task: Task, signal: AbortSignal): Promise<void> {
    const { clock, overlay } = this.#deps;
    if (task.networks.length === 0) return;
    // Stored assignments from before a restart may be out of date, so this waits for new ones.
    while (this.#applied === undefined) await sleep(clock, pollMs, signal);
    // Count sleeps rather than wall time, so that a CPU-starved daemon does not time out early.
    for (let waitedMs = 0; ; waitedMs += pollMs) {
      const missing = task.networks.find(({ networkId }) => !this.#set.network.has(networkId));
      if (missing === undefined) break;
      if (waitedMs > networkTimeoutMs) {
        throw failedPrecondition(
          `network ${missing.networkId} was not set up on this node within ${networkTimeoutMs / 1000} s`,
        );
      }
      await sleep(clock, pollMs, signal);
    }
    await this.#applied;
    // Bound the wait for WireGuard handshakes, because new peers may keep joining.
    const connectedByMs = clock.monotonic() + handshakeWaitMs;
    const isConnecting = () =>
      task.networks.some(({ networkId }) => overlay.isConnecting(networkId));
    while (isConnecting() && clock.monotonic() < connectedByMs) await sleep(clock, pollMs, signal);
  }

  // The ingress network gives a task external connectivity only if it publishes ports, as in Docker, not if it only has
  // routes.
  #effectiveNetworks({ networks, endpoint }: Task): Task["networks"] {
    if (endpoint?.ports.some(({ publishMode }) => publishMode === "INGRESS")) return networks;
    return networks.filter(({ networkId }) => this.#set.network.get(networkId)?.ingress !== true);
  }

  #zoneOwner(task: Task, containerId: string): ZoneOwner {
    const hasComposeSemantics = task.spec?.container?.labels[composeServiceLabel] !== undefined;
    return {
      attachments: this.#effectiveNetworks(task).map(({ networkId, addresses, aliases }) => ({
        networkId,
        address: addresses[0] ?? "",
        aliases,
      })),
      ownNames: [containerId.slice(0, 12), taskName(task)].concat(task.hostname ?? []),
      stack: task.serviceAnnotations?.labels[stackLabel] ?? "",
      dnsOptions: task.spec?.container?.dns?.options ?? [],
      // As in Compose, the name of the task's own service resolves to task addresses instead of the virtual IP.
      ...(hasComposeSemantics && { directServiceId: task.serviceId }),
    };
  }

  #setAssignments(set: AssignmentSet): void {
    this.#set = set;
    this.#deps.dns.setNames("swarm", set);
    this.#publishLinkNames();
  }

  // Only this node knows the addresses that it has given out on macvlan, ipvlan and bridge networks.
  #publishLinkNames(): void {
    const { dns, taskLinks } = this.#deps;
    const networks = [...this.#set.network.values()]
      .filter(({ localSpec }) => localSpec)
      .map((network) => ({ ...network, hasNames: true }));
    const tasks = taskLinks.tasks().map((task) => ({ ...task, hostnames: [task.hostname] }));
    dns.setNames("taskLinks", { ...localNames(networks, tasks), isComplete: this.#set.isComplete });
  }
}
