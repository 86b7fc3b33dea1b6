import * as fc from "fast-check";
import type { ContainerSpecInput } from "../../../src/gen/skep/ContainerSpec.ts";
import type { Service, ServiceInput } from "../../../src/gen/skep/Service.ts";
import type { ServiceSpecInput } from "../../../src/gen/skep/ServiceSpec.ts";
import type { Task, TaskInput } from "../../../src/gen/skep/Task.ts";
import { completeObject } from "../../../src/store/object-codecs.ts";

// Objects as the releases before 0.8.0 have stored them. The usual builders return only today's model.

/** The spec of service `web`, without a classification. */
export function unconvertedSpec(container: ContainerSpecInput, replicas = 1): ServiceSpecInput {
  return { annotations: { name: "web" }, task: { container }, replicated: { replicas } };
}

export function unconvertedService(given: ServiceInput = {}): Service {
  return completeObject("service", {
    id: "service1",
    meta: { version: { index: 5 }, createdAt: { seconds: 10 } },
    spec: unconvertedSpec({ image: "web:1" }),
    specVersion: { index: 3 },
    ...given,
  });
}

/** A running task of the service's current spec. */
export function unconvertedTask(service: Service, given: TaskInput = {}): Task {
  return completeObject("task", {
    id: "task1",
    serviceId: service.id,
    serviceAnnotations: service.spec?.annotations ?? null,
    spec: service.spec?.task ?? null,
    specVersion: service.specVersion,
    slot: 1,
    desiredState: "RUNNING",
    status: { state: "RUNNING" },
    ...given,
  });
}

const specs = fc
  .tuple(
    fc.record({
      image: fc.constantFrom("web:1", "web:2", "postgres:16", "redis:7"),
      mounts: fc.subarray([
        { type: "VOLUME" as const, source: "data", target: "/data" },
        { type: "BIND" as const, source: "/srv/pg", target: "/var/lib/postgresql/data" },
      ]),
    }),
    fc.integer({ min: 1, max: 2 }),
  )
  .map(([container, replicas]) => unconvertedSpec(container, replicas));

const outcomes = fc.constantFrom("SPEC_UNKNOWN", "SPEC_STABLE", "SPEC_FAILED", "SPEC_UNFINISHED");

const updateStatuses = fc.record({
  state: fc.constantFrom(
    ...(["UPDATING", "UPDATE_PAUSED", "UPDATE_COMPLETED"] as const),
    ...(["ROLLBACK_STARTED", "ROLLBACK_PAUSED", "ROLLBACK_COMPLETED"] as const),
  ),
  message: fc.constantFrom(
    "update in progress",
    "update paused on request",
    "manually requested rollback",
    "update paused due to failure or early termination of task abc",
  ),
  startedAt: fc.constant({ seconds: 20 }),
});

/** Services in any state of an update. The previous spec often differs from the current one only in its replicas. */
export const unconvertedServices: fc.Arbitrary<Service> = specs
  .chain((spec) =>
    fc.record({
      spec: fc.constant(spec),
      previousSpec: fc.oneof(
        specs,
        fc.constantFrom(null, { ...spec, replicated: { replicas: 3 } }),
      ),
      previousSpecVersion: fc.constant({ index: 2 }),
      updateStatus: fc.option(updateStatuses),
      specHistory: fc.option(
        fc.record({ outcome: outcomes, previousOutcome: outcomes, fallback: fc.option(specs) }),
        { freq: 2 },
      ),
    }),
  )
  .map((given) => unconvertedService(given));
