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

/** Sets up the assigned networks on this node, and the sandboxes and names of its tasks. */
export class TaskNetworking {
  readonly #deps: TaskNetworkingDeps;
  #set: AssignmentSet = emptyAssignmentSet;
  /** Undefined until the first assignments have arrived since the daemon started. */
  #applied: Promise<void> | undefined;
  /** The networks that the kernel has had since an earlier message. */
  #setUp = new Set<string>();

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
    this.#follow(set);
    const { overlay, nodeId } = this.#deps;
    const applied = overlay
      .apply(planNetworkState(set, nodeId))
      .then(() => overlay.removeVacantSandboxes((id) => !this.#forwards(id)));
    this.#applied = applied;
    const isStillThere = (id: string) => this.#set.network.has(id);
    this.#setUp = new Set([...this.#setUp].filter(isStillThere));
    applied.then(
      () => {
        if (this.#set === set) this.#setUp = new Set(set.network.keys());
      },
      () => this.#setUp.clear(),
    );
    return Promise.all([applied, this.#deps.dns.flush()]).then(() => {});
  }

  /** Sets the assignments that were stored before a restart. The kernel still has their networks. */
  restore(set: AssignmentSet): void {
    this.#follow(set);
  }

  /** Changes the backends of the stored assignments, while no leader has sent new ones. */
  applyStored(set: UsableSet): Promise<void> {
    this.#follow(set);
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
    const isSetUp = task.networks.every(({ networkId }) => this.#setUp.has(networkId));
    if (!isSetUp) await ready;
    // The rules for other tasks can change meanwhile. A sandbox is only removed once its creation has ended.
    const created = this.#createSandbox(task, containerId, hostname);
    await Promise.allSettled([ready, created]);
    await ready;
    return await created;
  }

  async #createSandbox(task: Task, containerId: string, hostname: string): Promise<string> {
    const { attachments, links } = planTaskLinks(task, this.#set);
    const networks = this.#ownNetworks(task);
    const internalOnly =
      networks.length > 0 &&
      networks.every(({ networkId }) => this.#set.network.get(networkId)?.internal === true);
    const { namespacePath } = await this.#deps.overlay.createSandbox(containerId, attachments, {
      hostPorts: planHostPorts(task),
      external: !internalOnly,
    });
    await this.#deps.taskLinks.connect(
      { containerId, name: taskName(task), hostname, taskNamespace: namespacePath },
      links,
    );
    if (links.length > 0) this.#publishLinkNames();
    this.serveNames(task, containerId, namespacePath);
    await this.#deps.dns.served(containerId);
    return namespacePath;
  }

  /** Null unless this node has chosen the number of a port. Managers know the others. */
  portStatus(task: Task): PortStatus | null {
    const wanted = task.endpoint?.ports.filter(({ publishMode }) => publishMode === "HOST") ?? [];
    if (wanted.every(({ publishedPort }) => publishedPort !== 0)) return null;
    const given = this.#deps.overlay.hostPortsOf(containerIdOf(task.id));
    const ports = wanted.map((port, at) => ({ ...port, publishedPort: given[at]?.published ?? 0 }));
    return ports.some(({ publishedPort }) => publishedPort === 0) ? null : { ports };
  }

  /** Tells the resolver of a task's sandbox, which may be from an earlier daemon. */
  serveNames(task: Task, containerId: string, namespacePath: string): void {
    this.#deps.dns.setSandbox(containerId, {
      namespacePath,
      owner: this.#zoneOwner(task, containerId),
      scopes: ["swarm", "taskLinks"],
      upstreams: nameServersOf(task.spec),
    });
  }

  /**
   * Waits for the stop delay, and then for the busy connections of a task that has left the load balancers. A task
   * without networks is in none.
   */
  async drain(task: Task, containerId: string, signal: AbortSignal): Promise<void> {
    const delayMs = stopDelayMs(task, this.#set);
    if (delayMs > 0) await sleep(this.#deps.clock, delayMs, signal);
    if (task.networks.length === 0) return;
    const sandbox = this.#deps.overlay.sandboxes().find(({ id }) => id === containerId);
    if (sandbox === undefined) return;
    // The stop may come together with this node's new rules, as when its daemon returns. `apply` reports their failure.
    // A removed node has no services left, and must stop its tasks at once.
    if (this.#set.service.has(task.serviceId))
      await untilAborted(Promise.allSettled([this.#applied]), signal);
    // The task has its service's labels only as they were at its creation.
    const period = this.#set.service.get(task.serviceId)?.drainPeriod;
    const periodMs = durationMs(period, drainPeriodMs(task.serviceAnnotations?.labels));
    const ports = routedPorts(task.serviceAnnotations?.labels);
    const routed = task.networks
      .filter(({ networkId }) => this.#set.network.get(networkId)?.ingress)
      .flatMap(({ addresses }) => addresses)
      .flatMap((address) => ports.map((port) => `${addressOf(address)}:${port}`));
    await drainConnections({ path: sandbox.path, routed }, periodMs, this.#deps.clock, signal);
  }

  async detach(containerId: string): Promise<void> {
    this.#deps.dns.removeSandbox(containerId);
    await this.#deps.taskLinks.disconnect(containerId);
    this.#publishLinkNames();
    if (this.#forwards(containerId)) await this.#deps.overlay.vacateSandbox(containerId);
    // The forwarding may have ended meanwhile.
    if (!this.#forwards(containerId)) await this.#deps.overlay.removeSandbox(containerId);
  }

  #forwards(containerId: string): boolean {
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
    // Only the pauses are counted, so a starved process waits longer.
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
    // Further nodes may keep joining.
    const connectedByMs = clock.monotonic() + handshakeWaitMs;
    const isConnecting = () =>
      task.networks.some(({ networkId }) => overlay.isConnecting(networkId));
    while (isConnecting() && clock.monotonic() < connectedByMs) await sleep(clock, pollMs, signal);
  }

  // The ingress network opens the way out to a task that publishes ports, as in Docker, but not to one that has only routes.
  #ownNetworks({ networks, endpoint }: Task): Task["networks"] {
    if (endpoint?.ports.some(({ publishMode }) => publishMode === "INGRESS")) return networks;
    return networks.filter(({ networkId }) => this.#set.network.get(networkId)?.ingress !== true);
  }

  #zoneOwner(task: Task, containerId: string): ZoneOwner {
    const isOfCompose = task.spec?.container?.labels[composeServiceLabel] !== undefined;
    return {
      attachments: this.#ownNetworks(task).map(({ networkId, addresses, aliases }) => ({
        networkId,
        address: addresses[0] ?? "",
        aliases,
      })),
      ownNames: [containerId.slice(0, 12), taskName(task)].concat(task.hostname ?? []),
      stack: task.serviceAnnotations?.labels[stackLabel] ?? "",
      dnsOptions: task.spec?.container?.dns?.options ?? [],
      ...(isOfCompose && { directServiceId: task.serviceId }),
    };
  }

  #follow(set: AssignmentSet): void {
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
