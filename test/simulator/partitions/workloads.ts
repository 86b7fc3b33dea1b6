import { must } from "../../../src/base/assert.ts";
import { type Random, randomInteger } from "../../../src/base/random.ts";
import type { ServiceSpec, ServiceSpecInput } from "../../../src/gen/skep/ServiceSpec.ts";
import type { TaskSpecInput } from "../../../src/gen/skep/TaskSpec.ts";
import { toDuration } from "../../../src/model/time.ts";
import { aServiceSpec, aTaskSpec } from "../../support/fakes/builders.ts";

export const volumeName = "data";

export function pick<T>(random: Random, items: readonly T[]): T {
  return must(items[Math.floor(random.float() * items.length)], "an item");
}

/** One to five services. All but the job publish a port, so that every host sends them requests. */
export function randomServices(random: Random, hosts: readonly string[]): ServiceSpec[] {
  const chance = (share: number) => random.float() < share;
  const service = (name: string, mode: ServiceSpecInput, task: TaskSpecInput = {}) =>
    aServiceSpec({
      annotations: { name },
      task: aTaskSpec({
        container: { image: "ok:1" },
        restart: {
          condition: chance(0.15) ? "RESTART_NONE" : "RESTART_ANY",
          maxAttempts: chance(0.25) ? randomInteger(random, 1, 2) : 0,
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
  const mounts = [{ type: "VOLUME" as const, source: volumeName, target: "/data" }];
  return [
    replicated("web"),
    chance(0.3) && replicated("api"),
    chance(0.3) && service("agent", { global: {} }),
    chance(0.4) && service("db", {}, { container: { image: "ok:1", mounts } }),
    chance(0.35) && service("job", { replicatedJob: { totalCompletions: 2, maxConcurrent: 2 } }),
  ].filter((spec) => spec !== false);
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
  ];
  return `service ${annotations?.name}: ${facts.filter(Boolean).join(", ")}`;
}
