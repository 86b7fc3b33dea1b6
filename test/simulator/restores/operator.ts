import { backupLabels } from "../../../src/api/syntax/volume-labels.ts";
import { type Clock, sleep } from "../../../src/base/clock.ts";
import { silentLogger } from "../../../src/base/log.ts";
import type { NodeSpec } from "../../../src/gen/skep/NodeSpec.ts";
import type { RestorePolicy } from "../../../src/model/backups/backup-labels.ts";
import { Store } from "../../../src/store/store.ts";
import { aCluster, aServiceSpec, aTaskSpec } from "../../support/fakes/builders.ts";
import { workerNode } from "../cluster/agent.ts";
import { HostClock } from "../world/sim-clock.ts";
import type { Host } from "./host.ts";
import type { Manager } from "./manager.ts";
import type { Workload } from "./promises.ts";
import type { Swarm } from "./swarm.ts";

const attemptsMax = 2_000;

/** The user. Each request is repeated until a leader has accepted it. */
export class Operator {
  /** The number of requests that have not succeeded yet. */
  pending = 0;
  readonly #world: Swarm;
  readonly #clock: Clock;
  /** "data" has the policy. "wal" has none, and must be restored with it. */
  readonly #volumes: readonly string[];
  #lastRaftId = 0;
  #queue = Promise.resolve();

  constructor(world: Swarm) {
    this.#world = world;
    this.#clock = new HostClock(world.timeline).of({ name: "", isAlive: true, pausedUntilMs: 0 });
    this.#volumes = world.chance(0.3) ? ["data", "wal"] : ["data"];
  }

  /** Creates a swarm whose first hosts are managers. Until `activateAll`, only `home` takes tasks. */
  async createSwarm(managers: number, home: Host): Promise<void> {
    const { hosts, raft } = this.#world;
    raft.members = hosts.slice(0, managers).map((host) => this.#newMember(host));
    raft.log.push({ data: new Uint8Array(), proposedAtMs: 0, members: raft.members });
    const propose = async (data: Uint8Array) => raft.log.push({ data, proposedAtMs: 0 });
    const store = new Store({ proposer: { propose }, clock: this.#clock, log: silentLogger });
    await store.update((tx) => {
      tx.create("cluster", aCluster({ repository: { id: "r", spec: { location: "/backups" } } }));
      for (const [index, host] of hosts.entries()) {
        const node = workerNode(host.name);
        const role = index < managers ? "MANAGER" : "WORKER";
        const availability = host === home ? "ACTIVE" : "PAUSE";
        const spec = { ...(node.spec as NodeSpec), desiredRole: role, availability } as const;
        tx.create("node", { ...node, role, spec });
      }
    });
    for (const [index, host] of hosts.entries()) {
      host.raftId = raft.members[index]?.raftId;
      host.start();
    }
  }

  activateAll(): void {
    for (const host of this.#world.hosts) this.updateNode(host, { availability: "ACTIVE" });
  }

  deploy(policy: RestorePolicy | undefined): void {
    this.deployService({ name: "db", memoryGiB: 0, replicas: 1, volumes: this.#volumes }, policy);
  }

  /** The first volume gets the policy. */
  deployService(
    { name, memoryGiB, replicas, volumes }: Omit<Workload, "restoreAfterMs">,
    policy: RestorePolicy | undefined,
  ): void {
    const labels = {
      [backupLabels.schedule]: "* * * * *",
      [backupLabels.restoreAfter]: policy ? `${policy.restoreAfterMs}ms` : "off",
      ...(policy && { [backupLabels.maxLoss]: `${policy.maxLossMs}ms` }),
    };
    const mounts = volumes.map((source) => ({
      ...{ type: "VOLUME" as const, source, target: `/${source}` },
      ...(source === volumes[0] && { volume: { labels } }),
    }));
    const spec = aServiceSpec({
      annotations: { name },
      task: aTaskSpec({
        container: { image: "db:1", mounts },
        resources: { reservations: { memoryBytes: memoryGiB * 2 ** 30 } },
      }),
      replicated: { replicas },
    });
    this.#request(async ({ control, store }) => {
      const { id: serviceId, meta } = store.view().byName("service", name) ?? {};
      if (serviceId === undefined) return await control.createService({ spec });
      const rest = { version: meta?.version ?? null, registryAuthFrom: "spec", rollback: false };
      return await control.updateService({ serviceId, spec, ...rest });
    });
  }

  setStopped(stopped: boolean): void {
    this.#request(({ control }) => control.setServiceStopped({ ref: "db", stopped }));
  }

  updateNode({ name }: Host, change: Partial<NodeSpec>): void {
    this.#request(({ store }) =>
      store.update((tx) => {
        const node = tx.get("node", name);
        if (node?.spec) tx.update("node", { ...node, spec: { ...node.spec, ...change } });
      }),
    );
  }

  promote(host: Host): void {
    this.updateNode(host, { desiredRole: "MANAGER" });
    const member = this.#newMember(host);
    this.#request(async ({ raft }) => {
      if (raft.status().members.some(({ nodeId }) => nodeId === host.name)) return;
      if (host.pause || !host.agent?.manager) throw new Error("the node cannot join now");
      if (host.raftId !== member.raftId) host.setRole(member.raftId);
      await raft.addMember(member);
    });
  }

  /** The leader removes the member. Its daemon stops being a manager once it has a session. */
  demote(host: Host): void {
    this.updateNode(host, { desiredRole: "WORKER" });
    this.#request(async ({ store }) => {
      const isDemoted = store.view().get("node", host.name)?.role === "WORKER";
      if (!isDemoted || host.pause || !host.agent?.manager) throw new Error("not demoted yet");
      host.setRole(undefined);
    });
  }

  #newMember({ name, ip }: Host) {
    this.#lastRaftId += 1;
    return { raftId: this.#lastRaftId, nodeId: name, address: `${ip}:2377` };
  }

  #request(send: (leader: Manager) => Promise<unknown>): void {
    const world = this.#world;
    this.pending += 1;
    this.#queue = this.#queue.then(async () => {
      let failure: unknown;
      for (let attempt = 0; attempt < attemptsMax; attempt += 1) {
        const leader = world.leader?.manager;
        const response = leader && send(leader).then(() => true);
        response?.catch((error: unknown) => {
          failure = error;
        });
        const timeout = sleep(this.#clock, 1_000);
        if (await Promise.race([response?.catch(() => timeout) ?? timeout, timeout])) {
          this.pending -= 1;
          return;
        }
      }
      world.report(`a request is never accepted: ${failure}`);
    });
  }
}
