import assert from "node:assert/strict";
import type { ServiceSpecInput } from "../../../../src/gen/skep/ServiceSpec.ts";
import type { TaskInput } from "../../../../src/gen/skep/Task.ts";
import { isTaskDirty } from "../../../../src/manager/orchestrator/dirty.ts";
import {
  aNode,
  aService,
  aServiceSpec,
  aTask,
  aTaskSpec,
} from "../../../support/fakes/builders.ts";

const nodes = new Map([["node1", aNode()]]);
const ports = [{ targetPort: 80, publishedPort: 80 }];

describe("isTaskDirty", () => {
  const image = "registry.test/web:1";
  const cases: { name: string; spec: ServiceSpecInput; task?: TaskInput; want: boolean }[] = [
    { name: "the same specification in a newer version", spec: {}, want: false },
    { name: "only more replicas", spec: { replicated: { replicas: 9 } }, want: false },
    { name: "another image", spec: { task: aTaskSpec({ container: { image: "x" } }) }, want: true },
    { name: "force update", spec: { task: aTaskSpec({ forceUpdate: 1 }) }, want: true },
    {
      name: "the same version, whatever the specification says",
      spec: { task: aTaskSpec({ forceUpdate: 1 }) },
      task: { specVersion: { index: 2 } },
      want: false,
    },
    {
      name: "a constraint that the node satisfies",
      spec: { task: aTaskSpec({ placement: { constraints: ["node.role==worker"] } }) },
      want: false,
    },
    {
      name: "a constraint that the node does not satisfy",
      spec: { task: aTaskSpec({ placement: { constraints: ["node.role==manager"] } }) },
      want: true,
    },
    {
      name: "a constraint of a task without a node",
      spec: { task: aTaskSpec({ placement: { constraints: ["node.role==worker"] } }) },
      task: { nodeId: "", status: { state: "PENDING" } },
      want: true,
    },
    {
      name: "another restart policy",
      spec: { task: aTaskSpec({ restart: { maxAttempts: 2 } }) },
      want: false,
    },
    {
      name: "another restart policy of a task that waits for its node",
      spec: { task: aTaskSpec({ restart: { maxAttempts: 2 } }) },
      task: { status: { state: "PENDING" } },
      want: true,
    },
    {
      name: "new credentials after the image was pulled",
      spec: { task: aTaskSpec({ container: { image, registryAuth: "new" } }) },
      want: false,
    },
    {
      name: "new credentials before the image was pulled",
      spec: { task: aTaskSpec({ container: { image, registryAuth: "new" } }) },
      task: { status: { state: "PREPARING" } },
      want: true,
    },
    {
      name: "another published port",
      spec: { endpoint: { ports } },
      task: { endpoint: { spec: { ports: [] } } },
      want: true,
    },
    {
      name: "no endpoint instead of an empty one",
      spec: {},
      task: { endpoint: { spec: { mode: "VIP" } } },
      want: false,
    },
  ];
  for (const { name, spec, task, want } of cases) {
    it(name, () => {
      const service = aService({ spec: aServiceSpec(spec), specVersion: { index: 2 } });
      assert.equal(isTaskDirty(service, aTask(task), nodes), want);
    });
  }
});
