import assert from "node:assert/strict";
import { must } from "../../../../src/base/assert.ts";
import type { ContainerSpecInput } from "../../../../src/gen/skep/ContainerSpec.ts";
import type { ServiceSpecInput } from "../../../../src/gen/skep/ServiceSpec.ts";
import type { TaskSpecInput } from "../../../../src/gen/skep/TaskSpec.ts";
import { stopGracePeriodMs } from "../../../../src/model/defaults.ts";
import { sameServiceSpec, sameTaskSpec } from "../../../../src/model/specs/same-specs.ts";
import { withDefaults } from "../../../../src/rest/translate/services/service-defaults.ts";
import { aServiceSpec, aTaskSpec } from "../../../support/fakes/builders.ts";
import {
  named,
  ReleaseCluster,
  step,
} from "../../platform/deploys/manager/releases/release-cluster.ts";

describe("the normal form of specs", () => {
  const of = (container: ContainerSpecInput): TaskSpecInput => ({ container });
  const database = (container: ContainerSpecInput) => of({ image: "postgres:17", ...container });
  const [a, b] = [{ target: "/a" }, { target: "/b" }];
  const rows: [TaskSpecInput, "equals" | "differs from", TaskSpecInput][] = [
    [{}, "equals", { resources: { limits: {}, reservations: {} }, placement: {} }],
    [{}, "equals", { restart: { delay: { seconds: 5 }, window: {} } }],
    [{}, "differs from", { restart: { delay: {} } }],
    [{}, "differs from", { logDriver: {} }],
    [{ networks: [a, b] }, "equals", { networks: [b, a] }],
    [of({}), "equals", of({ dns: {}, healthcheck: {}, init: "false", isolation: "default" })],
    [of({}), "equals", of({ stopGracePeriod: { seconds: 10 } })],
    [of({}), "differs from", of({ stopGracePeriod: {} })],
    [of({}), "differs from", of({ stopGracePeriod: { seconds: 60 } })],
    [database({}), "equals", database({ stopGracePeriod: { seconds: 60 } })],
    [database({}), "differs from", database({ stopGracePeriod: { seconds: 10 } })],
    [of({}), "differs from", of({ labels: { _a: "" } })],
    [of({}), "differs from", of({ args: [""] })],
    [of({ image: "db" }), "equals", of({ image: "docker.io/library/db:latest" })],
    [of({ env: ["A=0", "B=2", "A=1"] }), "equals", of({ env: ["B=2", "A=1"] })],
    [of({ env: ["A=0", "A=1"] }), "differs from", of({ env: ["A=1", "A=0"] })],
    [of({ env: ["A"] }), "differs from", of({ env: ["A="] })],
    [of({ args: ["a", "b"] }), "differs from", of({ args: ["b", "a"] })],
    [of({ mounts: [a, b] }), "equals", of({ mounts: [b, { ...a, bind: {} }] })],
    [of({ capabilityAdd: ["kill"] }), "equals", of({ capabilityAdd: ["CAP_KILL"] })],
    [of({ hosts: ["::1 a", "::2 b"] }), "equals", of({ hosts: ["::2 b", "::1 a"] })],
    [of({ hosts: ["::1 a", "::2 a"] }), "differs from", of({ hosts: ["::2 a", "::1 a"] })],
  ];
  for (const [one, verb, other] of rows) {
    it(`${JSON.stringify(one)} ${verb} ${JSON.stringify(other)}`, () => {
      assert.equal(sameTaskSpec(aTaskSpec(one), aTaskSpec(other)), verb === "equals");
    });
  }

  it("takes a database's defaults for a spec that is not classified yet", () => {
    const spec = aTaskSpec(database({}));
    assert.ok(sameTaskSpec(spec, { ...spec, database: null }));
  });

  it("knows that a scheduled job has another restart policy by default", () => {
    const annotations = { labels: { "skep.schedule": "@daily" } };
    const job = (task: TaskSpecInput) => aServiceSpec({ annotations, globalJob: {}, task });
    assert.ok(!sameServiceSpec(job({}), job({ restart: {} })));
  });
});

describe("the leader", () => {
  const { annotations } = named("db");
  const labelled = { annotations: { ...annotations, labels: { ...annotations.labels, a: "b" } } };
  const once = { task: { restart: { condition: "RESTART_NONE" } } } as const;

  async function deployed(image: string, more: ServiceSpecInput = {}) {
    const cluster = new ReleaseCluster();
    const deploy = async (spec = more) =>
      assert.equal(
        (await cluster.deploy({ services: [step("db", image, spec)] })).state,
        "RELEASE_DEPLOYED",
      );
    const service = () => must(cluster.view.byName("service", "shop_db"), "the service");
    await deploy();
    const spec = must(service().spec, "the spec");
    /** Updates by hand, and returns the number of new tasks, which the dry run must have foretold. */
    async function update(change: ServiceSpecInput): Promise<number> {
      const [wanted, before] = [{ ...spec, ...change }, cluster.started.length];
      const { services } = await cluster.control.dryRun({ services: [wanted] });
      const { id: serviceId, meta } = service();
      await cluster.control.updateService({
        serviceId,
        version: meta?.version ?? null,
        spec: wanted,
      });
      await cluster.run(20);
      const count = cluster.started.length - before;
      assert.equal(services[0]?.tasks.filter(({ kept }) => !kept).length, count);
      return count;
    }
    return { cluster, deploy, spec, update };
  }

  it("keeps a task when a client fills in defaults, and the next deploy finds no change", async () => {
    const { cluster, deploy, spec, update } = await deployed("db");
    assert.equal(await update({ task: withDefaults(spec, spec).task }), 0);
    await deploy();
    assert.deepEqual([cluster.started, cluster.releases.length], [["db"], 1]);
  });

  it("gives a database's task either default grace period in place, and restarts it for another", async () => {
    const { cluster, spec, update } = await deployed("postgres:17");
    const running = () =>
      [...cluster.view.all("task")].find(({ desiredState }) => desiredState === "RUNNING");
    for (const [seconds, started] of [
      [60, 0],
      [10, 0],
      [undefined, 0],
      [30, 1],
    ] as const) {
      const container = { ...spec.task?.container, stopGracePeriod: seconds ? { seconds } : null };
      assert.equal(await update({ task: { ...spec.task, container } }), started);
      assert.equal(stopGracePeriodMs(running()?.spec ?? null), 1_000 * (seconds ?? 60));
    }
  });

  it("repeats finished work for another container, but not for a label", async () => {
    const { cluster, deploy, spec, update } = await deployed("migrate", once);
    assert.equal(await update(labelled), 0);
    await deploy();
    await deploy({ ...once, ...labelled });
    assert.deepEqual(cluster.started, ["migrate"]);
    assert.equal(await update({ task: { ...spec.task, forceUpdate: 1 } }), 1);
  });

  it("says in a release whether it keeps the tasks", async () => {
    const { cluster, deploy } = await deployed("db");
    const outcome = () => [
      cluster.releases[0]?.steps[0]?.keepsTasks === true,
      cluster.started.length,
    ];
    await deploy(labelled);
    assert.deepEqual(outcome(), [true, 1]);
    await deploy({ task: { container: { user: "ann" } } });
    assert.deepEqual(outcome(), [false, 2]);
  });

  it("replaces only the tasks whose nodes fail a new constraint", async () => {
    const { cluster, spec, update } = await deployed("db", { replicated: { replicas: 2 } });
    const [node] = cluster.view.all("node");
    const placement = { constraints: [`node.id==${node?.id}`] };
    assert.equal(await update({ task: { ...spec.task, placement } }), 1);
  });
});
