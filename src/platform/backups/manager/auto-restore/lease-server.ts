import type { Clock } from "../../../../base/clock.ts";
import { defined } from "../../../../base/defined.ts";
import type { Downtime } from "../../../../gen/skep/Downtime.ts";
import type { GetRenewalsResponse } from "../../../../gen/skep/GetRenewalsResponse.ts";
import type { LeasesHandlers } from "../../../../gen/skep/Leases.ts";
import type { Peer } from "../../../../gen/skep/Peer.ts";
import type { RenewLeasesRequest } from "../../../../gen/skep/RenewLeasesRequest.ts";
import type { RenewLeasesResponse } from "../../../../gen/skep/RenewLeasesResponse.ts";
import { nodeIdOf } from "../../../../manager/common/caller.ts";
import type { ServiceHandlers } from "../../../../rpc/api.ts";
import type { ChannelPool } from "../../../../rpc/channel-pool.ts";
import type { RoleRule } from "../../../../rpc/roles.ts";
import type { Store } from "../../../../store/store.ts";
import type { ManagerMachine } from "./downtime-recorder.ts";
import { planLeases, revokedCopyIds } from "./plan-leases.ts";

const askTimeoutMs = 4_000;

export const leaseRoles = {
  RenewLeases: "worker",
  GetRenewals: "manager",
} as const satisfies Readonly<Record<string, RoleRule>>;

/** The leader's part in a renewal. */
export interface LeaseLeader {
  /** Records the contact. Throws unless the node has this session. */
  admitRenewal(nodeId: string, sessionId: string): void;
}

export interface LeaseServerDeps {
  readonly nodeId: string;
  readonly store: Store;
  readonly peers: () => readonly Peer[];
  /** Undefined unless this manager leads. */
  readonly leader: () => LeaseLeader | undefined;
  readonly downtime?: () => Downtime | undefined;
  readonly readBarrier: () => Promise<void>;
  readonly channels: Pick<ChannelPool, "unary">;
  readonly machine?: Pick<ManagerMachine, "uptimeMs"> | undefined;
  readonly clock: Clock;
}

/**
 * Renews leases, and remembers when it did. It must be created after the manager's port has opened, because nodes take a
 * closed port as a promise too.
 */
export class LeaseServer {
  readonly #deps: LeaseServerDeps;
  readonly #startMs: number;
  /** By node id, by `#nowMs`. */
  readonly #renewedMs = new Map<string, number>();

  constructor(deps: LeaseServerDeps) {
    this.#deps = deps;
    this.#startMs = this.#nowMs();
  }

  handlers(): ServiceHandlers<LeasesHandlers> {
    return {
      renewLeases: (request, context) => this.renew(nodeIdOf(context), request),
      getRenewals: async ({ nodeIds }) => this.renewalsOf(nodeIds),
    };
  }

  async renew(
    nodeId: string,
    { sessionId, held }: RenewLeasesRequest,
  ): Promise<RenewLeasesResponse> {
    const { store, peers, readBarrier } = this.#deps;
    this.#renewedMs.set(nodeId, this.#nowMs());
    const leader = sessionId === "" ? undefined : this.#deps.leader();
    if (leader === undefined)
      return {
        isConfirmed: false,
        granted: [],
        revokedCopyIds: revokedCopyIds(store.view(), held),
      };
    leader.admitRenewal(nodeId, sessionId);
    await readBarrier();
    return await store.update((tx) => {
      const { granted, volumes, tasks } = planLeases(tx, { nodeId, held }, peers());
      for (const volume of volumes) tx.update("volume", volume);
      for (const task of tasks) tx.update("task", task);
      return { isConfirmed: true, granted, revokedCopyIds: revokedCopyIds(tx, held) };
    });
  }

  renewalsOf(nodeIds: readonly string[]): GetRenewalsResponse {
    const nowMs = this.#nowMs();
    const known = [...this.#renewedMs].filter(([id]) => nodeIds.includes(id));
    return {
      nodeId: this.#deps.nodeId,
      runningMs: nowMs - this.#startMs,
      ...defined({ downtime: this.#deps.downtime?.() }),
      renewedAgoMs: Object.fromEntries(known.map(([id, ms]) => [id, nowMs - ms])),
    };
  }

  /** Collects `renewalsOf` from all managers that answer in time. The nodes themselves are down, so they are not asked. */
  async askManagers(nodeIds: readonly string[]): Promise<GetRenewalsResponse[]> {
    const { nodeId, peers, channels } = this.#deps;
    const request = { nodeIds: [...nodeIds] };
    const results = await Promise.allSettled(
      peers()
        .filter((peer) => peer.nodeId !== nodeId && !nodeIds.includes(peer.nodeId))
        .map(({ address }) =>
          channels.unary(address, "Leases", "GetRenewals", request, { timeoutMs: askTimeoutMs }),
        ),
    );
    const others = results.flatMap((result) => (result.status === "fulfilled" ? result.value : []));
    return [this.renewalsOf(nodeIds), ...others];
  }

  // The monotonic clock leaves out a suspend, after which an old renewal would look like a new sign of life.
  #nowMs(): number {
    return this.#deps.machine?.uptimeMs() ?? this.#deps.clock.monotonic();
  }
}
