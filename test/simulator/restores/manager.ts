import { ClusterError } from "../../../src/base/errors.ts";
import type { GetRenewalsRequest } from "../../../src/gen/skep/GetRenewalsRequest.ts";
import { ClusterClock } from "../../../src/manager/cluster-clock.ts";
import type { ControlMethods } from "../../../src/manager/control/methods.ts";
import { Leadership } from "../../../src/manager/leadership.ts";
import {
  DowntimeRecorder,
  type ManagerMachine,
} from "../../../src/platform/backups/manager/auto-restore/downtime-recorder.ts";
import { LeaseServer } from "../../../src/platform/backups/manager/auto-restore/lease-server.ts";
import { createControl } from "../../../src/platform/wiring/manager/control/all-methods.ts";
import {
  type PlatformLeader,
  platformLeader,
} from "../../../src/platform/wiring/manager/platform-leader.ts";
import type { ChannelPool } from "../../../src/rpc/channel-pool.ts";
import type { HostWatches } from "../../../src/rpc/host-watch.ts";
import { Store } from "../../../src/store/store.ts";
import { watchInvariants } from "../../support/invariants.ts";
import type { SimProcess } from "../world/sim-timeline.ts";
import { type LightRaft, Replica } from "./light-raft.ts";
import type { Machine } from "./machine.ts";
import type { World } from "./world.ts";

interface Reachable {
  readonly name: string;
  readonly manager: Manager | undefined;
}

/** What a daemon can find of the others. */
export interface ManagerWorld extends World {
  readonly raft: LightRaft;
  readonly hosts: readonly Reachable[];
  host(address: string): Reachable | undefined;
}

/** One run of a manager: the product's store, lease server and leader, on a model of Raft. */
export class Manager {
  readonly process: SimProcess;
  readonly raft: Replica;
  readonly store: Store;
  readonly control: ControlMethods;
  readonly leases: LeaseServer;
  readonly downtime: DowntimeRecorder;
  readonly leadership: Leadership<PlatformLeader>;

  constructor(host: Machine, raftId: number, world: ManagerWorld) {
    const process = host.newProcess();
    const [nodeId, hostClock, log] = [host.name, host.clockOf(process), host.log];
    const clock = new ClusterClock(hostClock);
    const raft: Replica = new Replica(raftId, process, world.raft, () => store.stateMachine);
    const store = new Store({ proposer: raft, clock, log });
    clock.follow(store);
    watchInvariants(store, (error) => world.report(String(error)));
    store.subscribe((events, index) => world.onEntry(store.view(), events, index));
    const shared = {
      ...{ nodeId, store, clock, log, random: world.random },
      peers: () => raft.status().members.map(({ nodeId, address }) => ({ nodeId, address })),
      readBarrier: async () => void (await raft.readIndex()),
    };
    const unary = (
      address: string,
      _service: string,
      _method: string,
      { nodeIds }: GetRenewalsRequest,
      { timeoutMs }: { readonly timeoutMs: number },
    ) =>
      callManager(world, process, address, timeoutMs, async ({ leases }) =>
        leases.renewalsOf(nodeIds),
      );
    const machine: ManagerMachine = {
      bootId: String(host.boot),
      uptimeMs: () => host.uptimeMs(),
      isShuttingDown: () => false,
      readMark: async () => host.aliveMark,
      async writeMark(mark) {
        host.aliveMark = mark;
      },
    };
    this.downtime = new DowntimeRecorder({
      ...shared,
      machine,
      hasLeases: () => [...store.view().all("volume")].some(({ home }) => home?.lease),
      hasLeader: () => world.raft.leader?.reachable(raftId) === true,
    });
    this.leases = new LeaseServer({
      ...shared,
      machine,
      clock: hostClock,
      leader: () => this.leadership.added,
      downtime: () => this.downtime.downtime(),
      channels: { unary: unary as unknown as ChannelPool["unary"] },
    });
    const askManagers = (nodeIds: readonly string[]) => this.leases.askManagers(nodeIds);
    this.leadership = new Leadership({
      ...shared,
      raft,
      hosts: hostWatchesOf(host, world),
      bootstrap: undefined,
      takeOver: undefined,
      lead: (core) => platformLeader({ ...core, hostClock, askManagers }),
      onLeading: () => {},
    });
    this.process = process;
    this.raft = raft;
    this.store = store;
    this.control = createControl(shared);
    world.raft.replicas.set(raftId, raft);
    raft.catchUp(host.appliedEntries);
    this.downtime.start();
    this.leadership.start();
  }
}

/** Calls the manager at the address. A host without a running manager refuses the connection. */
export function callManager<T>(
  world: ManagerWorld,
  from: SimProcess,
  address: string,
  timeoutMs: number,
  handle: (manager: Manager) => Promise<T>,
): Promise<T> {
  const { network, timeline } = world;
  const host = world.host(address);
  const isConnected = host !== undefined && network.connects(from.name, host.name);
  const manager = host?.manager;
  if (isConnected && manager)
    return network.call(from, manager.process, timeoutMs, () => handle(manager));
  return new Promise((_resolve, reject) => {
    timeline.plan(isConnected ? 1 : timeoutMs, from, "call failed", () =>
      reject(new ClusterError("UNAVAILABLE", "no connection")),
    );
  });
}

function hostWatchesOf({ name }: Machine, world: ManagerWorld): HostWatches {
  return {
    accepted: () => undefined,
    connect(address) {
      const answers = world.network.connects(name, world.host(address)?.name ?? "");
      const state = { kind: answers ? "answering" : "late", safeForMs: 0 } as const;
      return { state: () => state, probeOften: () => {}, stop: () => {} };
    },
  };
}
