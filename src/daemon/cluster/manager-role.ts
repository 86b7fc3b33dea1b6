import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { KeyedMutex } from "../../base/async/keyed-mutex.ts";
import type { SessionMessage } from "../../gen/skep/SessionMessage.ts";
import type { NewCluster } from "../../manager/cluster-init.ts";
import { JoinProbes } from "../../overlay/probes/join-probe.ts";
import type { NodeWorker } from "../../platform/wiring/worker/node-platform.ts";
import type { ChannelPool } from "../../rpc/channel-pool.ts";
import { lostAddresses } from "../config/address-origins.ts";
import type { CurrentIdentity } from "../keys/current-identity.ts";
import { mustRejoinRaft } from "./desired-role.ts";
import { type ManagerHost, startManagerHost } from "./manager-host.ts";
import { openManagerMachine } from "./manager-machine.ts";
import type { MemberRecord } from "./member-record.ts";
import type { NodeDiscovery } from "./node-discovery.ts";
import type { NodeRunnerDeps } from "./node-runner-deps.ts";
import type { OutdatedManagers } from "./outdated-managers.ts";

/** What a manager needs of the node on which it runs. */
export interface HostingNode {
  readonly identity: CurrentIdentity;
  readonly record: MemberRecord;
  readonly channels: ChannelPool;
  readonly discovery: NodeDiscovery;
  readonly outdatedManagers: OutdatedManagers;
  readonly stopping: AbortSignal;
  readonly managers: () => readonly string[];
  readonly worker: () => NodeWorker | undefined;
  /** The leader's latest message. */
  readonly session: () => SessionMessage | undefined;
  readonly isRefused: () => boolean;
  readonly clockRefusal: () => string | undefined;
  readonly isShuttingDown: () => boolean;
  readonly onRefused: (reason: string) => void;
  /** Called when the features that the cluster uses may have changed. */
  readonly syncFeatures: () => void;
}

/** Runs a manager on this node for as long as the node has that role. */
export class ManagerRole {
  readonly #node: HostingNode;
  readonly #deps: NodeRunnerDeps;
  /** Held while the manager starts or stops. It is used as a plain mutex, with "" as its only key. */
  readonly #changes = new KeyedMutex();
  #host: ManagerHost | undefined;

  constructor(node: HostingNode, deps: NodeRunnerDeps) {
    this.#node = node;
    this.#deps = deps;
  }

  /** Undefined while no manager runs. */
  get host(): ManagerHost | undefined {
    return this.#host;
  }

  /** Stops the manager after any change that is under way, and keeps its log. */
  async suspend(): Promise<void> {
    await this.#changes.run("", () => this.#stopHost());
  }

  /**
   * Starts or stops the manager to match the role of the certificate. The next call completes what failed or
   * was interrupted.
   */
  async reconcile(bootstrap?: NewCluster): Promise<void> {
    await this.#changes.run("", async () => {
      if (this.#node.identity.current().role === "worker") {
        await this.#stopHost();
        await this.#clearRaftState();
        await this.#deps.stateDir.clearHistory();
        return;
      }
      const { raftId } = this.#node.record.state;
      const isRemoved = mustRejoinRaft(this.#node.session(), raftId);
      if (isRemoved) {
        this.#deps.log.info(
          { raftId },
          "this manager was removed from the Raft group; joining again with a new id",
        );
        await this.#stopHost();
      }
      if (this.#host !== undefined || this.#node.isRefused()) return;
      const needsNewRaftId = isRemoved || raftId === 0;
      if (needsNewRaftId) await this.#clearRaftState();
      await this.#startHost(bootstrap);
    });
  }

  async #startHost(bootstrap: NewCluster | undefined): Promise<void> {
    const { stateDir, vault, clock, random, log, meter } = this.#deps;
    const { isBeginning, takingOver } = this.#node.record.state;
    const { config, host } = this.#deps;
    const probes = new JoinProbes(
      { port: config.wireguardPort, tablePrefix: host.overlay.names.joinProbePrefix },
      { clock, random, log, stopping: this.#node.stopping },
    );
    this.#host = await startManagerHost(
      {
        state: this.#node.record.state,
        folder: stateDir.raft,
        historyFolder: stateDir.history,
        resticFolder: join(stateDir.root, "restic", "cluster"),
        sshFolder: stateDir.repositorySockets,
        bootstrap,
      },
      {
        identity: this.#node.identity,
        channels: this.#node.channels,
        discovery: this.#node.discovery,
        outdatedManagers: this.#node.outdatedManagers,
        managers: this.#node.managers,
        stopping: this.#node.stopping,
        imageSource: () => this.#node.worker()?.platform?.sharing.source,
        volumeSource: () => this.#node.worker()?.platform?.volumeSource,
        proxies: this.#deps.config.registries.proxies,
        managerPlatform: this.#deps.managerPlatform,
        machine: await openManagerMachine(this.#node.isShuttingDown, this.#deps),
        vault,
        clock,
        random,
        log,
        meter,
        startJoinProbe: (joiner) => probes.start(this.#node.record.state.dataPathAddress, joiner),
        onRaftId: (raftId) => this.#node.record.change({ raftId }),
        lostAddresses: () => lostAddresses(this.#node.record.state, networkInterfaces()),
        clockRefusal: this.#node.clockRefusal,
        onLeader: (address) => this.#node.worker()?.followLeader(address),
        onRaftFailed: this.#deps.onRaftFailed,
        onRefused: this.#node.onRefused,
      },
    );
    this.#deps.users.follow(this.#host.manager.store, () =>
      this.#node.worker()?.refreshDescription(),
    );
    this.#host.manager.store.subscribe((events) => {
      if (events.some(({ table }) => table === "cluster")) this.#node.syncFeatures();
    });
    this.#node.syncFeatures();
    // The cluster may have rejected this node while the manager was starting.
    if (this.#node.isRefused()) await this.#stopHost();
    // These flags mark an unfinished init, restore or --force-new-cluster, which is complete now.
    if (isBeginning || takingOver !== undefined) {
      await this.#node.record.change({ isBeginning: undefined, takingOver: undefined });
    }
  }

  async #stopHost(): Promise<void> {
    const host = this.#host;
    this.#host = undefined;
    await host?.stop();
  }

  // Clears the Raft ID first, because a manager with an ID cannot start without its log. If the daemon exits in
  // between, the next call deletes the rest.
  async #clearRaftState(): Promise<void> {
    this.#deps.users.revokeAll();
    await this.#node.record.change({ raftId: 0 });
    await this.#deps.stateDir.clearRaft();
    await this.#deps.vault.becomeWorker();
    this.#node.syncFeatures();
  }
}
