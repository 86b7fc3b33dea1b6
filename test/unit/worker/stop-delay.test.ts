import assert from "node:assert/strict";
import type {
  EndpointAssignment,
  EndpointAssignmentInput,
} from "../../../src/gen/skep/EndpointAssignment.ts";
import type {
  ServiceAssignment,
  ServiceAssignmentInput,
} from "../../../src/gen/skep/ServiceAssignment.ts";
import { messageCodec } from "../../../src/rpc/load-proto.ts";
import { stopDelayMs } from "../../../src/worker/executor/stop-delay.ts";
import { aTask } from "../../support/fakes/builders.ts";

const endpoints = messageCodec<EndpointAssignmentInput, EndpointAssignment>("EndpointAssignment");
const services = messageCodec<ServiceAssignmentInput, ServiceAssignment>("ServiceAssignment");
const traefik = { "traefik.http.routers.web.rule": "Host(`a`)" };

interface Given {
  readonly labels: Record<string, string>;
  readonly isAlone?: boolean;
  readonly service?: ServiceAssignmentInput;
}

describe("the stop delay of a task", () => {
  const cases: { name: string; given: Given; want: number }[] = [
    { name: "is 0 by default", given: { labels: {} }, want: 0 },
    { name: "outlasts Traefik's poll", given: { labels: traefik }, want: 25_000 },
    {
      name: "is 0 if Traefik has no other task",
      given: { labels: traefik, isAlone: true },
      want: 0,
    },
    {
      name: "is 0 if Traefik skips the service",
      given: { labels: { ...traefik, "traefik.enable": "False" } },
      want: 0,
    },
    {
      name: "is 0 if Traefik uses the virtual IP",
      given: { labels: { ...traefik, "traefik.swarm.LBSwarm": "true" } },
      want: 0,
    },
    {
      name: "can be turned off",
      given: { labels: { ...traefik, "skep.stop-delay": "0" } },
      want: 0,
    },
    {
      name: "holds for the last task too if it is set",
      given: { labels: { "skep.stop-delay": "1m" }, isAlone: true },
      want: 60_000,
    },
    {
      name: "follows the service's present labels",
      given: { labels: traefik, service: { stopDelay: { seconds: 3 } } },
      want: 3_000,
    },
    {
      name: "follows the task's labels if a stored assignment has no delay",
      given: { labels: traefik, service: {} },
      want: 25_000,
    },
  ];
  for (const { name, given, want } of cases) {
    it(name, () => {
      const task = aTask({ serviceAnnotations: { name: "web", labels: given.labels } });
      const other = { serviceId: task.serviceId, taskId: "other", serving: !given.isAlone };
      const set = {
        endpoint: new Map([["other", endpoints.decode(endpoints.encode(other))]]),
        service: new Map(
          given.service && [[task.serviceId, services.decode(services.encode(given.service))]],
        ),
      };
      assert.equal(stopDelayMs(task, set), want);
    });
  }
});
