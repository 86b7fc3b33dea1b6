import { must } from "../../../src/base/assert.ts";
import { type Random, randomInteger } from "../../../src/base/random.ts";
import type { ServiceSpec, ServiceSpecInput } from "../../../src/gen/skep/ServiceSpec.ts";
import type { TaskSpec, TaskSpecInput } from "../../../src/gen/skep/TaskSpec.ts";
import { toDuration } from "../../../src/model/time.ts";
import { aServiceSpec, aTaskSpec } from "../../support/fakes/builders.ts";

export const volumeName = "data";
export const rejectedName = "rejected";

const gib = 2 ** 30;
/** That of `workerNode`. */
export const hostMemoryBytes = 16 * gib;

export function pick<T>(random: Random, items: readonly T[]): T {
  return must(items[Math.floor(random.float() * items.length)], "an item");
}

/** One to five services. All but the job publish a port, so that every host sends them requests. */
export function randomServices(
  random: Random,
  hosts: readonly string[],
  isColdStart: boolean,
): ServiceSpec[] {
  const chance = (share: number) => random.float() < share;
  const reserves = chance(isColdStart ? 0.7 : 0.3);
  const [hasDb, hasApi] = [chance(0.55), chance(reserves ? 0.8 : 0.3)];
  const dependencies: Record<string, string | false> = {
    api: hasDb && "db",
    agent: hasDb && "db",
    web: hasApi ? "api" : hasDb && "db",
  };
  const reservedGib: Record<string, number> = { db: 10, api: 7, web: 5, agent: 1 };
  const service = (name: string, mode: ServiceSpecInput, task: TaskSpecInput = {}) =>
    aServiceSpec({
      annotations: { name },
      task: aTaskSpec({
        container: {
          image: "ok:1",
          args: dependencies[name] && chance(0.5) ? [dependencies[name]] : [],
          ...(name !== "job" && chance(0.6) && { healthcheck: { test: ["CMD", "check"] } }),
          ...(name === "db" && {
            mounts: [{ type: "VOLUME", source: volumeName, target: "/data" }],
          }),
        },
        ...(reserves && {
          resources: { reservations: { memoryBytes: (reservedGib[name] ?? 0) * gib } },
        }),
        restart: {
          condition: chance(0.15) ? "RESTART_NONE" : "RESTART_ANY",
          maxAttempts: chance(0.35) ? randomInteger(random, 1, 3) : 0,
        },
        ...task,
      }),
      ...(name !== "job" && {
        endpoint: { ports: [{ targetPort: 80 }] },
        update: {
          parallelism: 1,
          order: name === "db" || chance(0.5) ? "STOP_FIRST" : "START_FIRST",
          failureAction: "CONTINUE_UPDATE",
          monitor: toDuration(1_000),
        },
      }),
      ...mode,
    });
  const replicated = (name: string) => {
    const constraint = `node.hostname${pick(random, ["==", "!="])}${pick(random, hosts)}`;
    const placement = {
      constraints: chance(0.25) ? [constraint] : [],
      maxReplicasPerNode: chance(0.25) ? randomInteger(random, 1, 2) : 0,
    };
    const replicas = Math.min(randomInteger(random, 1, 4), roomFor(placement, hosts));
    return service(name, { replicated: { replicas } }, { placement });
  };
  return [
    hasDb && service("db", {}),
    chance(0.3) && service("agent", { global: {} }),
    hasApi && replicated("api"),
    replicated("web"),
    chance(0.35) && service("job", { replicatedJob: { totalCompletions: 2, maxConcurrent: 2 } }),
  ].filter((spec) => spec !== false);
}

/** A service whose replicas take nearly all of the hosts' free memory. */
export function fillingService(freeBytes: readonly number[]): ServiceSpec {
  const memoryBytes = 4 * gib;
  return aServiceSpec({
    annotations: { name: "filler" },
    replicated: {
      replicas: freeBytes.reduce((sum, free) => sum + Math.floor(free / memoryBytes), 0),
    },
    task: aTaskSpec({ container: { image: "ok:1" }, resources: { reservations: { memoryBytes } } }),
    endpoint: { ports: [{ targetPort: 80 }] },
    update: { parallelism: 1, failureAction: "CONTINUE_UPDATE", monitor: toDuration(1_000) },
  });
}

/** A service without reservations that always restarts, and updates all of its tasks at once. */
export function plainService(name: string, image: string, mode: ServiceSpecInput): ServiceSpec {
  return aServiceSpec({
    annotations: { name },
    task: aTaskSpec({ container: { image } }),
    endpoint: { ports: [{ targetPort: 80 }] },
    update: { parallelism: 0, failureAction: "CONTINUE_UPDATE", monitor: toDuration(1_000) },
    ...mode,
  });
}

/** A service that is bound to a host, reserves memory there, and is always rejected. */
export function rejectedService(host: string): ServiceSpec {
  return aServiceSpec({
    annotations: { name: rejectedName },
    task: aTaskSpec({
      resources: { reservations: { memoryBytes: 4 * gib } },
      placement: { constraints: [`node.hostname==${host}`] },
    }),
  });
}

/** The name of the service without which the program exits. */
export function dependencyOf(spec: TaskSpec | null): string | undefined {
  return spec?.container?.args[0];
}

export function hasHealthCheck(spec: TaskSpec | null): boolean {
  return Boolean(spec?.container?.healthcheck);
}

export function reservedBytesOf(spec: TaskSpec | null | undefined): number {
  return spec?.resources?.reservations?.memoryBytes ?? 0;
}

type Placement = { readonly constraints: readonly string[]; readonly maxReplicasPerNode: number };

/** The hosts that meet the constraints. */
export function allowedHosts(
  placement: Placement | null | undefined,
  hosts: readonly string[],
): string[] {
  const constraints = placement?.constraints ?? [];
  return hosts.filter((host) =>
    constraints.every((one) => one.includes("==") === one.endsWith(host)),
  );
}

/** How many replicas fit on the hosts. */
export function roomFor(placement: Placement | null | undefined, hosts: readonly string[]): number {
  return allowedHosts(placement, hosts).length * (placement?.maxReplicasPerNode || 100);
}

export function describeService({ annotations, replicated, task, update }: ServiceSpec): string {
  const { placement, restart } = task ?? {};
  const facts = [
    replicated && `${replicated.replicas} replicas`,
    update?.order,
    placement?.constraints[0],
    placement?.maxReplicasPerNode && `${placement.maxReplicasPerNode} per node`,
    restart?.condition,
    restart?.maxAttempts && `${restart.maxAttempts} attempts`,
    hasHealthCheck(task) && "health check",
    dependencyOf(task) && `needs ${dependencyOf(task)}`,
    reservedBytesOf(task) && `${reservedBytesOf(task) / gib} GiB`,
  ];
  return `service ${annotations?.name}: ${facts.filter(Boolean).join(", ")}`;
}
