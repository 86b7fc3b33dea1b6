import { runAll } from "../../base/async/run-all.ts";
import { errorMessage } from "../../base/errors.ts";
import type { SessionMessage } from "../../gen/skep/SessionMessage.ts";
import type { NewCluster } from "../../manager/cluster-init.ts";
import type { Manager } from "../../manager/manager.ts";
import type { ManagerPlatform } from "../../platform/wiring/manager/manager-platform.ts";
import type { NodeWorker } from "../../platform/wiring/worker/node-platform.ts";
import type { RaftNodeStatus } from "../../raft/node/raft-node-options.ts";
import type { ChannelPool } from "../../rpc/channel-pool.ts";
import type { TlsIdentity } from "../../rpc/credentials.ts";
import type { Contact } from "../../rpc/discovery/announcement.ts";
import { contactNode } from "../../rpc/discovery/exchange-announcements.ts";
import type { Refusal } from "../../worker/agent/refusal.ts";
import type { StoredAddresses } from "../config/address-origins.ts";
import { CurrentIdentity } from "../keys/current-identity.ts";
import type { MemberState } from "../state/member-file.ts";
import { AddressFollower, detectAddresses } from "./address-follower.ts";
import { NodeCertificateController } from "./certificate-controller.ts";
import { ClockCheck } from "./clock-check.ts";
import { followPressure } from "./follow-pressure.ts";
import { type HostingNode, ManagerRole } from "./manager-role.ts";
import { MemberRecord } from "./member-record.ts";
import { openNodeChannels } from "./node-channels.ts";
import { NodeDiscovery } from "./node-discovery.ts";
import { NodeRefusal } from "./node-refusal.ts";
import type { NodeRunnerDeps } from "./node-runner-deps.ts";
import { OutdatedManagers } from "./outdated-managers.ts";
import { startWorker, type WorkingNode } from "./start-worker.ts";

/** Runs this node in its swarm: always as a worker, and as a manager too when its certificate has that role. */
export class NodeRunner {
  readonly #deps: NodeRunnerDeps;
  readonly #identity: CurrentIdentity;
  readonly #channels: ChannelPool;
  readonly #certificate: NodeCertificateController;
  readonly #record: MemberRecord;
  readonly #managerRole: ManagerRole;
  readonly #addresses: AddressFollower;
  readonly #discovery: NodeDiscovery;
  readonly outdatedManagers: OutdatedManagers;
  readonly clocks: ClockCheck;
  #worker: NodeWorker | undefined;
  #session: SessionMessage | undefined;
  readonly #stopping = new AbortController();
  readonly #refusal: NodeRefusal;
  #isShuttingDown = false;
  #waitForDiskReserve = async (): Promise<void> => {};
  #joining: Promise<void> = Promise.resolve();
  #onRegistered = (): void => {};
  /** Resolves when `registered` is true for the first time. */
  readonly registration = new Promise<void>((resolve) => {
    this.#onRegistered = resolve;
  });

  private constructor(state: MemberState, identity: TlsIdentity, deps: NodeRunnerDeps) {
    const { clock, log } = deps;
    this.#deps = deps;
    this.#record = new MemberRecord(state, deps);
    const [record, stopping] = [this.#record, this.#stopping.signal];
    this.#addresses = new AddressFollower({
      node: this,
      record,
      detect: () => detectAddresses(this),
      onMoved: () => this.#discovery.onMoved(),
      stopping,
      clock,
      log,
    });
    this.#refusal = new NodeRefusal({
      record,
      suspendManager: () => this.#managerRole.suspend(),
      stopServing: async () => await this.#worker?.stopServing(),
      log,
    });
    this.#identity = new CurrentIdentity(identity);
    this.#discovery = new NodeDiscovery({
      ...deps,
      node: this,
      record,
      contact: (address, own, signal) => contactNode(address, own, this.identity(), signal),
      isRefused: () => this.refusal !== "",
      stopping,
    });
    this.#channels = openNodeChannels(this, this.#identity, stopping, deps);
    const probe = this.#channels.probeRelease.bind(this.#channels);
    this.outdatedManagers = new OutdatedManagers({ probe, stopping, clock, log });
    this.clocks = new ClockCheck({ ...deps, node: this, stopping });
    const node: HostingNode = {
      clockRefusal: () => this.clocks.refusal,
      outdatedManagers: this.outdatedManagers,
      identity: this.#identity,
      record: this.#record,
      channels: this.#channels,
      discovery: this.#discovery,
      stopping: this.#stopping.signal,
      managers: () => this.managers(),
      worker: () => this.#worker,
      session: () => this.#session,
      isRefused: () => this.refusal !== "",
      onRefused: (reason) => this.#refusal.onRefused({ reason, kind: "other" }),
      syncFeatures: () => this.#syncFeatures(),
      isShuttingDown: () => this.#isShuttingDown,
    };
    this.#managerRole = new ManagerRole(node, deps);
    this.#identity.onChange(() => this.#worker?.refreshDescription());
    this.#certificate = new NodeCertificateController(
      {
        ...node,
        refusal: this.#refusal,
        manager: () => this.manager(),
        applyRole: () => this.#applyRole(),
      },
      deps,
    );
  }

  /**
   * Starts the manager, if the node is one, and the worker. `bootstrap` makes this node the first manager of
   * a new cluster. `isNew` says that the certificate has just been issued.
   */
  static async start(
    state: MemberState,
    identity: TlsIdentity,
    deps: NodeRunnerDeps,
    { bootstrap, isNew = false }: { bootstrap?: NewCluster | undefined; isNew?: boolean } = {},
  ): Promise<NodeRunner> {
    const member = new NodeRunner(state, identity, deps);
    try {
      await deps.vault.open(state);
      await member.#addresses.start();
      // A locked manager only runs the tasks that it already knows of, without contact to the cluster.
      if (!member.isLocked) await member.#resumeRole(bootstrap);
      await member.#startWorker();
      member.#refusal.resume();
      member.#discovery.start();
      void member.clocks.run();
      if (!member.isLocked) member.#startRenewer(isNew);
    } catch (error) {
      await member.stop().catch((err: unknown) => {
        deps.log.warn({ err }, "could not clean up after a failed start");
      });
      throw error;
    }
    member.#waitForDiskReserve = followPressure(member, member.#stopping.signal, deps);
    return member;
  }

  get state(): MemberState {
    return this.#record.state;
  }

  /**
   * Whether the manager is waiting for the unlock key. Until then only the worker runs, without contact to the cluster.
   */
  get isLocked(): boolean {
    return this.#deps.vault.isLocked;
  }

  /**
   * Opens the keys and starts the manager. After an error of `KeyVault.unlock` the node is still locked. After any
   * other error it must be stopped.
   */
  async unlock(unlockKey: string): Promise<void> {
    const { vault } = this.#deps;
    await vault.unlock(unlockKey);
    this.#identity.replace(await vault.loadIdentity());
    await this.#resumeRole();
    this.#startRenewer();
    this.#discovery.wake();
  }

  /** Undefined on a worker. */
  manager(): Manager<ManagerPlatform> | undefined {
    return this.#managerRole.host?.manager;
  }

  /** For metrics; undefined on a worker. */
  raftStatus(): RaftNodeStatus | undefined {
    return this.#managerRole.host?.raftStatus();
  }

  /** Undefined until the worker has started. */
  worker(): NodeWorker | undefined {
    return this.#worker;
  }

  /** Whether the leader has accepted this node, and it runs in the role of its certificate. */
  get registered(): boolean {
    const hasRole =
      this.#identity.current().role === "worker" || this.#managerRole.host !== undefined;
    return this.#session !== undefined && hasRole;
  }

  /** Why the cluster no longer accepts this node; "" while it does. */
  get refusal(): string {
    return this.#refusal.text;
  }

  /** Whether this is a worker without a session, whose known manager addresses may be outdated. */
  get isCutOff(): boolean {
    const { role } = this.#identity.current();
    const hasSession = this.#worker?.hasSession ?? false;
    return role === "worker" && !hasSession && !this.isLocked && this.refusal === "";
  }

  /** Looks for the leader at these host:port addresses from now on. Tasks keep running. */
  async useManagers(managers: readonly string[]): Promise<void> {
    await this.#discovery.replaceManagers(managers);
  }

  /** Exchanges the managers' addresses with the nodes at these host:port addresses, and returns those that answer. */
  async contact(addresses: readonly string[]): Promise<Contact[]> {
    return await this.#discovery.contact(addresses);
  }

  /** The address of another machine that runs as this node. */
  get twin(): string | undefined {
    return this.#discovery.twin;
  }

  /** Advertises other addresses from now on. The listen address must be unchanged. */
  async moveTo(addresses: StoredAddresses): Promise<void> {
    await this.#addresses.moveTo(addresses);
  }

  /** The certificate and key that are in use. */
  identity(): TlsIdentity {
    return this.#identity.current();
  }

  /** The host:port of the known managers, the most likely leader first. */
  managers(): readonly string[] {
    if (this.isLocked) return [];
    const leader = this.manager()?.leaderAddress();
    const managers = this.#discovery.managers().map(({ address }) => address);
    return leader === undefined
      ? managers
      : [leader, ...managers.filter((manager) => manager !== leader)];
  }

  /** The managers of the cluster; without node ids until the leader has sent them. */
  peers(): readonly { nodeId: string; address: string }[] {
    return this.#discovery.managers();
  }

  /** Removes the node's tasks from all load balancers, then stops them. The node gets no new ones. */
  async shutDown(): Promise<void> {
    this.#isShuttingDown = true;
    await this.#worker?.shutDown();
  }

  /** For a daemon that stops: containers keep running, and a leader hands over its leadership. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    await runAll([
      this.#waitForDiskReserve,
      () => this.#addresses.idle(),
      () => this.#certificate.renewer.stop(),
      () => this.#joining,
      () => this.#refusal.idle(),
      () => this.#worker?.stop(),
      () => this.#managerRole.host?.stop(),
      async () => this.#channels.stop(),
    ]);
  }

  /** For a node that leaves its swarm: stops its tasks and removes their containers and networks. */
  async leave(): Promise<void> {
    // Stop the tasks first: that needs a session with a leader, whose quorum may depend on this manager's vote.
    await this.shutDown();
    this.#stopping.abort();
    await this.#waitForDiskReserve();
    await this.#addresses.idle();
    // A renewal would make a manager that has left the Raft group join it again.
    await this.#certificate.renewer.stop();
    await Promise.all([this.#joining, this.#refusal.idle()]);
    // Best effort: if this fails, the other managers notice later that this one is gone.
    await this.manager()
      ?.leaveRaft()
      .catch((error: unknown) => {
        const err = errorMessage(error);
        this.#deps.log.warn({ err }, "left the swarm without reaching the other managers");
      });
    await this.#worker?.leave();
    await this.#managerRole.host?.stop();
    this.#channels.stop();
    await this.#deps.host.overlay.removeAll();
  }

  /** Starts in the role that the node had when the daemon stopped. */
  async #resumeRole(bootstrap?: NewCluster): Promise<void> {
    if (!this.isNewManager) await this.#managerRole.reconcile(bootstrap);
  }

  // Joining the Raft group can be slow or fail, so a new manager joins in the background without blocking tasks or the
  // API. The certificate renewer retries the join, and picks up a role change since the certificate was issued.
  #startRenewer(hasNewCertificate = false): void {
    this.#certificate.renewer.start();
    if (!this.isNewManager) return;
    if (hasNewCertificate)
      this.#joining = this.#applyRole().catch(() => this.#certificate.renewer.renewNow());
    else this.#certificate.renewer.renewNow();
  }

  async #applyRole(): Promise<void> {
    await this.#managerRole.reconcile();
    if (this.registered) this.#onRegistered();
  }

  /** Whether the node has a manager certificate, but has not joined the Raft group yet. */
  get isNewManager(): boolean {
    return this.#identity.current().role === "manager" && this.state.raftId === 0;
  }

  async #startWorker(): Promise<void> {
    const node: WorkingNode = {
      identity: this.#identity,
      record: this.#record,
      channels: this.#channels,
      managers: () => this.managers(),
      isShuttingDown: () => this.#isShuttingDown,
      checkLeader: (address, signal) => this.outdatedManagers.checkLeader(address, signal),
      isLocked: () => this.isLocked,
      onSession: (message) => this.#onSession(message),
      onAssignments: () => this.#syncFeatures(),
      onRefused: (refusal) => this.#onRefused(refusal),
      serveDiscovery: (server) => this.#discovery.serve(server),
    };
    this.#worker = await startWorker(node, this.#deps);
  }

  #onRefused(refusal: Refusal): void {
    if (!this.#stopping.signal.aborted) this.#refusal.onRefused(refusal);
    // A cloned node must not obtain certificates under the original's ID.
    if (refusal.kind === "copy") void this.#certificate.renewer.stop();
  }

  #onSession(message: SessionMessage): void {
    const before = this.#session;
    this.#session = message;
    this.#refusal.onAccepted(this.#identity.current().role);
    if (this.registered) this.#onRegistered();
    this.#discovery.onSession(message);
    if (!this.#stopping.signal.aborted) this.#record.saveRelays(message.relays);
    if (message.hasUsers) this.#deps.users.noteUnnamedUsers();
    // A locked node has no key to request a certificate with.
    if (!this.isLocked) this.#certificate.onSessionMessage(before, message);
  }

  #syncFeatures(): void {
    if (this.#worker === undefined || this.#stopping.signal.aborted) return;
    this.#record.saveFeatures(this.manager()?.store.view().cluster(), this.#worker);
  }
}
