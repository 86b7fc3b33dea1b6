import { type Clock, sleep } from "../../../src/base/clock.ts";
import { isClusterError } from "../../../src/base/errors.ts";
import { type Random, randomInteger } from "../../../src/base/random.ts";
import type { MountInput } from "../../../src/gen/skep/Mount.ts";
import type { ServiceSpec } from "../../../src/gen/skep/ServiceSpec.ts";
import type { ControlMethods } from "../../../src/manager/control/methods.ts";
import { toDuration } from "../../../src/model/time.ts";
import type { Store } from "../../../src/store/store.ts";
import { aCluster, aServiceSpec, aTaskSpec } from "../../support/fakes/builders.ts";
import type { SimNetwork } from "../world/sim-network.ts";
import type { SimProcess } from "../world/sim-timeline.ts";
import type { SimManager } from "./manager.ts";
import type { SimRepository } from "./repository.ts";
import { startFirstImage, type VolumeOracle } from "./volume-oracle.ts";

export interface VolumeClientSurroundings {
  readonly network: SimNetwork;
  readonly random: Random;
  readonly oracle: VolumeOracle;
  readonly repository: SimRepository;
  readonly workers: readonly string[];
  leader(): SimManager | undefined;
  count(event: string): void;
  report(violation: string): void;
}

export type Request = (control: ControlMethods, store: Store) => Promise<unknown>;

const mount = (source: string, readOnly = false): MountInput => {
  return { type: "VOLUME", source, target: `/${source.slice(0, 4)}`, readOnly };
};

/** A database, a second user of its volume, a task with two volumes, and replicas with a volume each. */
const services = {
  db: { replicas: 1, mounts: [mount("data")] },
  reader: { replicas: 1, mounts: [mount("data", true)] },
  pair: { replicas: 1, mounts: [mount("left"), mount("right")] },
  shards: { replicas: 2, mounts: [mount("part-{{.Task.Slot}}")] },
};
type ServiceName = keyof typeof services;
const serviceNames: readonly ServiceName[] = ["db", "reader", "pair", "shards"];
const volumeNames = ["data", "left", "right", "part-1", "part-2"];

/** A user who deploys services with volumes, moves, saves and restores them, and drains nodes. */
export class VolumeClient {
  readonly process: SimProcess = { name: "operator", isAlive: true, pausedUntilMs: 0 };
  isStopping = false;
  readonly #world: VolumeClientSurroundings;
  #deploys = 0;

  constructor(world: VolumeClientSurroundings) {
    this.#world = world;
  }

  async run(clock: Clock): Promise<void> {
    for (const name of serviceNames) await this.#ask("deploy", this.#deploy(name, false));
    while (!this.isStopping) {
      await sleep(clock, randomInteger(this.#world.random, 0, 3_000));
      await this.#ask(...this.#nextRequest());
    }
  }

  /** Makes all nodes active, and deploys all services without constraints. Resolves with whether all was accepted. */
  async allowAll(): Promise<boolean> {
    const requests = [
      ...this.#world.workers.map((node) => setAvailability(node, "ACTIVE")),
      ...serviceNames.map((name) => this.#deploy(name, false)),
    ];
    for (const request of requests) if (!(await this.#ask("last request", request))) return false;
    return true;
  }

  #nextRequest(): [string, Request] {
    const [service, ref] = [this.#pick(serviceNames), this.#pick(volumeNames)];
    const node = this.#pick(this.#world.workers);
    const { random, oracle } = this.#world;
    const kind = random.float();
    if (kind < 0.28) return ["backup", backUp(ref)];
    const restore = kind < 0.42 ? this.#restore(random.float() < 0.5 ? node : "") : undefined;
    if (restore !== undefined) return ["restore", restore];
    const dice = random.float();
    if (dice < 0.3) return ["move", (control) => control.moveVolume({ ref, node })];
    if (dice < 0.4) return ["drain", setAvailability(node, "DRAIN")];
    if (dice < 0.6) return ["end of a drain", setAvailability(node, "ACTIVE")];
    if (dice < 0.65) return ["removal", (control) => control.removeService({ ref: service })];
    if (dice < 0.7) return ["prune", prune(oracle)];
    return ["deploy", this.#deploy(service, true)];
  }

  // A backup of half the pair was made while its service was removed, and would part the two.
  #restore(node: string): Request | undefined {
    const sets = this.#world.repository.sets.filter(
      (set) => set.length > 1 || !set.some(({ ref }) => ["left", "right"].includes(ref)),
    );
    const [first, ...companions] = sets.length === 0 ? [] : this.#pick(sets);
    return (
      first && ((control) => control.restoreVolume({ ...first, companions, node, alone: false }))
    );
  }

  #deploy(name: ServiceName, varies: boolean): Request {
    const spec = this.#specOf(name, varies);
    return async (control) => {
      const found = await control.getService({ ref: name }).catch((error: unknown) => {
        if (!isClusterError(error, "NOT_FOUND")) throw error;
      });
      if (!found?.service) return await control.createService({ spec });
      const { id: serviceId, meta } = found.service;
      const rest = { version: meta?.version ?? null, registryAuthFrom: "spec", rollback: false };
      return await control.updateService({ serviceId, spec, ...rest });
    };
  }

  #specOf(name: ServiceName, varies: boolean): ServiceSpec {
    const { random, workers } = this.#world;
    const chance = (share: number): boolean => varies && random.float() < share;
    const { replicas, mounts } = services[name];
    const isStartFirst = name === "pair" && chance(0.3);
    // Constraints that part two users of a volume would give one of them its own, so `data` has none.
    const isConstrained = (name === "pair" || name === "shards") && chance(0.3);
    this.#deploys += 1;
    return aServiceSpec({
      annotations: { name },
      task: aTaskSpec({
        container: { image: `${isStartFirst ? startFirstImage : "ok"}:${this.#deploys}`, mounts },
        placement: { constraints: isConstrained ? [`node.hostname!=${this.#pick(workers)}`] : [] },
      }),
      replicated: { replicas: chance(0.15) ? 0 : replicas },
      update: {
        parallelism: 1,
        order: isStartFirst ? "START_FIRST" : "STOP_FIRST",
        failureAction: "CONTINUE_UPDATE",
        monitor: toDuration(1_000),
      },
      // With a port, the dispatcher delays each stop until the load balancers know of it.
      endpoint: { ports: name === "db" ? [{ targetPort: 5432 }] : [] },
    });
  }

  async #ask(what: string, request: Request): Promise<boolean> {
    const { network, leader, count, report } = this.#world;
    const { process, control, store } = leader() ?? {};
    if (process === undefined || control === undefined || store === undefined) return false;
    try {
      await network.call(this.process, process, 8_000, () => request(control, store));
      count(`${what} accepted`);
      return true;
    } catch (error) {
      if (!isClusterError(error) || isClusterError(error, "INTERNAL", "INVALID_ARGUMENT")) {
        report(`${what}: ${String(error)}`);
      }
      return false;
    }
  }

  #pick<T>(items: readonly T[]): T {
    return items[Math.floor(this.#world.random.float() * items.length)] as T;
  }
}

// The API sets a repository only after restic has opened it.
export function backUp(ref: string): Request {
  const { repository } = aCluster({ repository: { id: "r", spec: { location: "/backups" } } });
  return async (control, store) => {
    await store.update((tx) => {
      const cluster = tx.cluster();
      if (cluster && repository && !cluster.repository)
        tx.update("cluster", { ...cluster, repository });
    });
    return await control.backUpVolume({ ref });
  };
}

function prune(oracle: VolumeOracle): Request {
  return async (control) => {
    oracle.pruning();
    return await control
      .pruneVolumes({ all: false, dryRun: false })
      .finally(() => oracle.pruning());
  };
}

export function setAvailability(ref: string, availability: "ACTIVE" | "DRAIN"): Request {
  return async (control) => {
    const { node } = await control.getNode({ ref });
    const spec = node?.spec ? { ...node.spec, availability } : null;
    return await control.updateNode({ nodeId: ref, version: node?.meta?.version ?? null, spec });
  };
}
