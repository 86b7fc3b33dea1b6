import assert from "node:assert/strict";
import type { ExecCommand, ExecCommandInput } from "../../../../../src/gen/skep/ExecCommand.ts";
import { isServing } from "../../../../../src/model/networks/endpoint-assignments.ts";
import { taskName } from "../../../../../src/model/task-name.ts";
import { planOneOff } from "../../../../../src/platform/exec/manager/one-off/plan-task.ts";
import { messageCodec } from "../../../../../src/rpc/load-proto.ts";
import {
  aCluster,
  aNode,
  aService,
  aServiceSpec,
  aTask,
} from "../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../support/fakes/memory-proposer.ts";

const codec = messageCodec<ExecCommandInput, ExecCommand>("ExecCommand");

function plan(given: ExecCommandInput, mounts: readonly object[] = []) {
  const container = {
    image: "web",
    command: ["entry"],
    args: ["serve"],
    labels: { "traefik.enable": "true", "com.docker.stack.namespace": "shop" },
    mounts: [...mounts],
  };
  const spec = aServiceSpec({
    annotations: { name: "web", labels: { "skep.routes": "shop.test:80", team: "a" } },
    replicated: { replicas: 2 },
    task: {
      container,
      networks: [{ target: "n", aliases: ["web"] }],
      resources: { limits: { memoryBytes: 9e6 }, reservations: { memoryBytes: 8e6 } },
    },
  });
  const memory = createMemoryStore();
  memory.seed("cluster", aCluster());
  memory.seed("service", aService({ id: "s", spec }));
  for (const slot of [1, 2]) {
    const nodeId = `node${slot}`;
    memory.seed("node", aNode({ id: nodeId, role: "WORKER" }));
    const running = { desiredState: "RUNNING", status: { state: "RUNNING" } } as const;
    memory.seed(
      "task",
      aTask({ ...running, id: `t${slot}`, serviceId: "s", slot, nodeId, spec: spec.task }),
    );
  }
  const view = memory.store.view();
  const specVersion = view.get("service", "s")?.specVersion?.index ?? 0;
  const oneOff = { serviceId: "s", specVersion, ...given.oneOff };
  const command = codec.decode(codec.encode({ ...given, oneOff }));
  const { task, warnings } = planOneOff(view, command, { nowMs: 0, newId: () => "id" });
  return { task: aTask(task), warnings };
}

describe("the task of service run", () => {
  it("has the service's limits, but nothing by which requests could find it", () => {
    const { task } = plan({});
    assert.deepEqual([task.serviceId, task.nodeId, taskName(task)], ["", "", "web.run.id"]);
    assert.deepEqual(Object.keys(task.spec?.container?.labels ?? {}), [
      "com.docker.stack.namespace",
    ]);
    assert.deepEqual({ ...task.serviceAnnotations?.labels }, { team: "a" });
    assert.deepEqual(task.spec?.networks[0]?.aliases, []);
    assert.equal(task.spec?.resources?.limits?.memoryBytes, 9e6 + 16 * 2 ** 20);
    assert.equal(task.spec?.resources?.reservations?.memoryBytes, 0);
    assert.equal(isServing(aTask({ ...task, status: { state: "RUNNING" } })), false);
  });

  const commands: { given: ExecCommandInput; want: string }[] = [
    { given: {}, want: "entry serve" },
    { given: { args: ["migrate"] }, want: "entry migrate" },
    { given: { oneOff: { entrypoint: ["sh"] } }, want: "sh" },
    { given: { oneOff: { entrypoint: ["sh"] }, args: ["-x"] }, want: "sh -x" },
  ];
  for (const { given, want } of commands) {
    it(`runs ${want} for ${JSON.stringify(given)}`, () => {
      const { command = [], args = [] } = plan(given).task.spec?.container ?? {};
      assert.equal([...command, ...args].join(" "), want);
    });
  }

  it("goes where its slot has its data", () => {
    const volume = [{ type: "VOLUME", source: "data", target: "/data" }];
    const { task, warnings } = plan({ args: ["ls"], oneOff: { slot: 2 } }, volume);
    assert.equal(task.nodeId, "node2");
    assert.match(warnings.join(), /shares volume data/);
    assert.equal(plan({}, [{ type: "BIND", source: "/srv", target: "/srv" }]).task.nodeId, "node1");
    assert.throws(() => plan({}, volume), /a second copy of its program could damage the data/);
  });

  it("is refused for a slot that does not exist, or a spec that has changed", () => {
    assert.throws(() => plan({ oneOff: { slot: 3 } }), /has no slot 3/);
    assert.throws(() => plan({ oneOff: { specVersion: 999 } }), /has just changed/);
  });
});
