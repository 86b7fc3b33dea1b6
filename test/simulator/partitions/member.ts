import { must } from "../../../src/base/assert.ts";
import type { Clock } from "../../../src/base/clock.ts";
import { silentLogger } from "../../../src/base/log.ts";
import type { Random } from "../../../src/base/random.ts";
import { AddressFollower } from "../../../src/daemon/cluster/address-follower.ts";
import { MemberRecord } from "../../../src/daemon/cluster/member-record.ts";
import { NodeDiscovery } from "../../../src/daemon/cluster/node-discovery.ts";
import { NodeRefusal } from "../../../src/daemon/cluster/node-refusal.ts";
import type { MemberState } from "../../../src/daemon/state/member-file.ts";
import { announceAddress } from "../../../src/manager/membership/move-member.ts";
import { leaderAddressOf } from "../../../src/manager/membership/raft-control.ts";
import { defaultSwarmPort } from "../../../src/model/defaults.ts";
import {
  type Announcement,
  type Contact,
  decodeAnnouncement,
  encodeAnnouncement,
} from "../../../src/rpc/discovery/announcement.ts";
import type { Worker } from "../../../src/worker/worker.ts";
import type { Mistake, SimManager } from "../cluster/manager.ts";
import type { SimProcess, Timeline } from "../world/sim-timeline.ts";
import type { SimChannels } from "./channels.ts";
import { type Ground, nodeIdOf, stranger } from "./ground.ts";

/** The time for a handshake, and again for the reply. */
const hopMs = 3;
/** More calls to one address show that nodes wake each other in a loop. */
const dialsPerMinuteMax = 30;

export interface MemberSurroundings {
  readonly ground: Ground;
  readonly timeline: Timeline;
  readonly random: Random;
  /** The latest member of each host. Its process may have ended. */
  readonly members: Map<string, SimMember>;
  readonly mistake: Mistake | undefined;
  count(event: string): void;
  report(violation: string): void;
}

export interface MemberHost {
  readonly name: string;
  readonly manager: SimManager | undefined;
  memberFile: MemberState;
}

/** What a member needs of its daemon. */
export interface MemberDaemon
  extends Pick<Worker, "hasSession" | "historyConflict" | "assigned" | "refreshDescription"> {
  readonly process: SimProcess;
  readonly clock: Clock;
  readonly channels: SimChannels;
  readonly isRemoved: boolean;
  stopServing(): void;
}

/** Connects the product's discovery and address follower with a simulated host, as `NodeRunner` does with a real one. */
export class SimMember {
  readonly discovery: NodeDiscovery;
  readonly refusal: NodeRefusal;
  /** The calls that discovery has made in the minute before its last one. */
  dials: readonly { readonly address: string; readonly atMs: number }[] = [];
  readonly #follower: AddressFollower;
  readonly #host: MemberHost;
  readonly #daemon: MemberDaemon;
  readonly #world: MemberSurroundings;

  constructor(host: MemberHost, daemon: MemberDaemon, world: MemberSurroundings) {
    this.#host = host;
    this.#daemon = daemon;
    this.#world = world;
    const { name, manager } = host;
    const writeMember = async (state: MemberState): Promise<void> => {
      if (daemon.process.isAlive) host.memberFile = state;
    };
    const log = silentLogger;
    const record = new MemberRecord(host.memberFile, { stateDir: { writeMember }, log });
    const { nodeId } = record.state;
    this.refusal = new NodeRefusal({
      record,
      suspendManager: async () => {},
      stopServing: async () => daemon.stopServing(),
      log,
    });
    const announce = (address: string) =>
      announceAddress({ nodeId, address }, must(manager?.raft, "raft"), daemon.channels);
    const node = {
      isLocked: false,
      raftStatus: () => manager?.raft?.status(),
      manager: () =>
        manager?.raft && manager.store && { store: manager.store, announceAddress: announce },
      worker: () => daemon,
    };
    const deps = { node, record, stopping: new AbortController().signal, clock: daemon.clock, log };
    this.discovery = new NodeDiscovery({
      ...deps,
      random: world.random,
      contact: (address, own, signal) => this.#contact(address, own, signal),
      isRefused: () => daemon.isRemoved || this.refusal.text !== "",
    });
    this.#follower = new AddressFollower({
      ...deps,
      detect: () => nodeAddressesAt(world.ground.ipOf(name)),
      onMoved: () => this.discovery.onMoved(),
    });
    this.discovery.book.onChange(() => manager?.raft?.refreshMembers());
  }

  get isAlive(): boolean {
    return this.#daemon.process.isAlive;
  }

  start(): void {
    void this.#follower.start();
    this.discovery.start();
  }

  leaderAddress(): string | undefined {
    const raft = this.#host.manager?.raft;
    return raft && leaderAddressOf(raft);
  }

  /** The "ip:port" of the known managers, the most likely leader first. */
  managers(): string[] {
    const known = this.discovery.managers().map(({ address }) => address);
    return [...new Set([this.leaderAddress() ?? [], known].flat())];
  }

  #recordDial(address: string): void {
    const { timeline, report } = this.#world;
    const recent = this.dials.filter(({ atMs }) => atMs > timeline.nowMs - 60_000);
    this.dials = [...recent, { address, atMs: timeline.nowMs }];
    if (this.dials.filter((dial) => dial.address === address).length > dialsPerMinuteMax)
      report(
        `${this.#host.name} dials ${address} more than ${dialsPerMinuteMax} times in a minute`,
      );
  }

  // As with TLS, only a node of this swarm completes the handshake, after which the announcement is sent.
  #contact(address: string, own: Announcement, signal: AbortSignal): Promise<Contact | undefined> {
    const { ground, timeline, members, mistake, count } = this.#world;
    const { name } = this.#host;
    if (mistake === "no discovery") return Promise.resolve(undefined);
    this.#recordDial(address);
    return new Promise((resolve) => {
      signal.addEventListener("abort", () => resolve(undefined));
      const holder = ground.holderOf(address);
      if (holder === undefined || !ground.passes("control", name, holder)) return;
      if (holder === stranger) count("stranger dialled");
      const reply = (contact: Contact | undefined) =>
        timeline.plan(hopMs, this.#daemon.process, "discovery reply", () => resolve(contact));
      const peer = members.get(ground.listenerAt(address) ?? "");
      if (peer === undefined || !peer.isAlive) return void reply(undefined);
      timeline.plan(hopMs, peer.#daemon.process, "announcement", () => {
        if (signal.aborted) return;
        const caller = { nodeId: nodeIdOf(name), sourceIp: ground.ipOf(name) };
        const announcement = overTheWire(peer.discovery.handle(caller, overTheWire(own)));
        const role = peer.#host.manager ? "manager" : "worker";
        reply({ nodeId: nodeIdOf(holder), role, address, announcement });
      });
    });
  }
}

/** The member file of a node that has joined and has had a session. */
export function firstMemberFile(
  name: string,
  ip: string,
  managers: readonly SimManager[],
): MemberState {
  const knownManagers = managers.map(({ member: { nodeId, address } }) => ({ nodeId, address }));
  return {
    formatVersion: 1,
    nodeId: name,
    clusterId: "cluster1",
    ...nodeAddressesAt(ip),
    raftId: managers.find((manager) => manager.name === name)?.raftId ?? 0,
    managers: knownManagers.map(({ address }) => address),
    knownManagers,
  };
}

function nodeAddressesAt(ip: string) {
  return {
    listenAddress: `0.0.0.0:${defaultSwarmPort}`,
    advertiseAddress: `${ip}:${defaultSwarmPort}`,
    dataPathAddress: ip,
  };
}

function overTheWire(announcement: Announcement): Announcement {
  return must(decodeAnnouncement(encodeAnnouncement(announcement)), "a valid announcement");
}
