import assert from "node:assert/strict";
import type { TaskReasonInfo } from "../../../../src/api/syntax/reasons/kinds.ts";
import { must } from "../../../../src/base/assert.ts";
import { ClusterError } from "../../../../src/base/errors.ts";
import { type Logger, silentLogger } from "../../../../src/base/log.ts";
import type { EndpointSpecInput } from "../../../../src/gen/skep/EndpointSpec.ts";
import type { NetworkSpecInput } from "../../../../src/gen/skep/NetworkSpec.ts";
import type { Task, TaskInput } from "../../../../src/gen/skep/Task.ts";
import { startAllocator } from "../../../../src/manager/allocator/allocator-loop.ts";
import { withReason } from "../../../../src/model/reasons.ts";
import type { Store } from "../../../../src/store/store.ts";
import {
  aCluster,
  aNetwork,
  aNode,
  aService,
  aServiceSpec,
  aTask,
  aTaskSpec,
} from "../../../support/fakes/builders.ts";
import { findDuplicateAllocation } from "../../../support/fakes/duplicate-allocation.ts";
import { FakeClock, settle } from "../../../support/fakes/fake-clock.ts";
import {
  createMemoryStore,
  type MemoryProposer,
  type MemoryStore,
} from "../../../support/fakes/memory-proposer.ts";
import { seededRandom } from "../../../support/seeded-random.ts";

const overlay = { driver: { name: "overlay" } };

/** A store with an allocator. It checks after each entry that nothing is allocated twice. */
class World {
  readonly clock = new FakeClock();
  readonly store: Store;
  readonly proposer: MemoryProposer;
  readonly seed: MemoryStore["seed"];
  readonly #log: Logger = {
    ...silentLogger,
    warn: (fields) => this.reasons.push(String((fields as { reason?: string }).reason)),
    child: () => this.#log,
  };
  #loop: { stop(): Promise<void> } | undefined;
  #duplicate: string | undefined;

  /** The log messages about objects that wait. */
  readonly reasons: string[] = [];

  constructor() {
    const { store, proposer, seed } = createMemoryStore(this.clock);
    this.seed = seed;
    this.store = store;
    this.proposer = proposer;
    store.subscribe(() => {
      this.#duplicate ??= findDuplicateAllocation(store.view());
    });
  }

  async start(): Promise<this> {
    if (this.store.view().cluster() === undefined) {
      await this.store.update((tx) => tx.create("cluster", aCluster()));
    }
    const { store, clock } = this;
    this.#loop = startAllocator({ store, clock, random: seededRandom(1), log: this.#log });
    await settle();
    return this;
  }

  async stop(): Promise<void> {
    await this.#loop?.stop();
    assert.equal(this.#duplicate, undefined);
  }

  async network(id: string, spec: NetworkSpecInput = {}): Promise<void> {
    const annotations = { name: id };
    const network = aNetwork({
      id,
      spec: { annotations, ...overlay, ...spec },
      ipam: null,
      vni: 0,
    });
    await this.#write((store) => store.update((tx) => tx.create("network", network)));
  }

  async nodes(count: number): Promise<void> {
    const ids = Array.from({ length: count }, (_, at) => `node${at}`);
    await this.#write((store) =>
      store.batch(ids.map((id) => (tx) => tx.create("node", aNode({ id, attachments: [] })))),
    );
  }

  async service(id: string, endpoint: EndpointSpecInput | null, networks: string[] = []) {
    const task = aTaskSpec({ networks: networks.map((target) => ({ target })) });
    const spec = aServiceSpec({ annotations: { name: id }, task, endpoint });
    const service = aService({ id, spec, specVersion: null });
    await this.#write((store) => store.update((tx) => tx.create("service", service)));
  }

  /** Creates NEW tasks of the service, as the orchestrator does. */
  async tasks(serviceId: string, ids: readonly string[], given: TaskInput = {}): Promise<void> {
    const spec = must(this.store.view().get("service", serviceId), serviceId).spec?.task ?? null;
    const status = { state: "NEW" as const };
    const tasks = ids.map((id) => aTask({ id, serviceId, spec, status, nodeId: "", ...given }));
    const changes = tasks.map(
      (task) => (tx: { create(table: "task", task: TaskInput): void }) => tx.create("task", task),
    );
    await this.#write((store) => store.batch(changes));
  }

  async changeTask(id: string, change: Partial<Task>): Promise<void> {
    await this.#write((store) =>
      store.update((tx) => tx.update("task", { ...must(tx.get("task", id), id), ...change })),
    );
  }

  async remove(table: "task" | "service" | "network", id: string): Promise<void> {
    await this.#write((store) => store.update((tx) => tx.remove(table, id)));
  }

  async #write(write: (store: Store) => Promise<unknown>): Promise<void> {
    await write(this.store);
    await settle();
  }

  task(id: string): Task {
    return must(this.store.view().get("task", id), id);
  }

  subnet(id: string): string | undefined {
    return this.store.view().get("network", id)?.ipam?.configs[0]?.subnet;
  }

  attachments() {
    return [...this.store.view().all("node")].map((node) => node.attachments);
  }

  addresses(id: string): string[] {
    return this.task(id).networks.flatMap((attachment) => attachment.addresses);
  }
}

function ended(task: Task, state: "SHUTDOWN" | "REJECTED", reason?: TaskReasonInfo): Partial<Task> {
  const status = withReason({ ...must(task.status, "status"), state }, reason);
  return { desiredState: "SHUTDOWN", status };
}

describe("the allocator", () => {
  it("creates the ingress network once, and gives nodes an address on it when a service publishes a port", async () => {
    const world = new World();
    await world.store.update((tx) => {
      for (const id of ["node1", "node2"]) tx.create("node", aNode({ id, attachments: [] }));
    });
    await world.start();
    const ingress = must(world.store.view().byName("network", "ingress"), "ingress");
    assert.equal(world.subnet(ingress.id), "10.255.0.0/16");
    assert.equal(ingress.ipam?.configs[0]?.gateway, "10.255.0.1");
    assert.ok(ingress.vni >= 2 ** 23, "a Docker Engine on the same host counts up from 4096");
    await world.service("idle", null);
    assert.deepEqual(world.attachments(), [[], []]);
    await world.service("web", { ports: [{ targetPort: 80 }] });
    assert.deepEqual(world.attachments(), [
      [{ networkId: ingress.id, addresses: ["10.255.0.2/16"], aliases: [] }],
      [{ networkId: ingress.id, addresses: ["10.255.0.3/16"], aliases: [] }],
    ]);
    await world.stop();
    await world.start();
    assert.equal([...world.store.view().all("network")].length, 1);
    await world.stop();
  });

  it("allocates subnets from the address pools, or the requested ones", async () => {
    const world = await new World().start();
    await world.network("mine", { ipam: { configs: [{ subnet: "10.0.1.0/28" }] } });
    await world.network("next");
    await world.network("clash", { ipam: { configs: [{ subnet: "10.0.0.0/16" }] } });
    await world.network("local", { driver: { name: "host" } });
    assert.equal(world.subnet("mine"), "10.0.1.0/28");
    assert.equal(world.subnet("next"), "10.0.2.0/24");
    assert.equal(world.subnet("clash"), undefined);
    assert.equal(world.subnet("local"), undefined);
    await world.service("web", null, ["clash"]);
    await world.tasks("web", ["t1"]);
    assert.match(world.task("t1").status?.err ?? "", /clash has no subnet yet/);
    await world.stop();
  });

  it("does not use subnets that contain a node's own address", async () => {
    const world = new World();
    await world.store.update((tx) => {
      const managerStatus = { addr: "10.255.3.4:2377" };
      tx.create("node", aNode({ id: "node1", managerStatus, status: { addr: "10.0.1.7" } }));
    });
    await world.start();
    const ingress = must(world.store.view().byName("network", "ingress"), "ingress");
    assert.equal(world.subnet(ingress.id), "10.254.0.0/16");
    await world.network("back");
    assert.equal(world.subnet("back"), "10.0.2.0/24");
    await world.stop();
  });

  it("allocates the ingress network from the configured address pools", async () => {
    const world = new World();
    const networkDefaults = { addressPools: ["10.20.0.0/16"], subnetSize: 26 };
    await world.store.update((tx) => tx.create("cluster", aCluster({ networkDefaults })));
    await world.start();
    const ingress = must(world.store.view().byName("network", "ingress"), "ingress");
    assert.equal(world.subnet(ingress.id), "10.20.0.0/26");
    await world.network("back");
    assert.equal(world.subnet("back"), "10.20.0.64/26");
    await world.stop();
  });

  it("allocates virtual addresses and ports for services, and addresses for tasks", async () => {
    const world = await new World().start();
    await world.network("back");
    const ports = [{ targetPort: 80, publishedPort: 8080 }, { targetPort: 81 }];
    await world.service("web", { ports }, ["back"]);
    await world.tasks("web", ["t1"]);
    const endpoint = world.store.view().get("service", "web")?.endpoint;
    assert.deepEqual(
      endpoint?.ports.map((port) => port.publishedPort),
      [8080, 30000],
    );
    assert.deepEqual(
      endpoint?.virtualIps.map((vip) => vip.address),
      ["10.0.1.2/24", "10.255.0.2/16"],
    );
    const task = world.task("t1");
    assert.equal(task.status?.state, "PENDING");
    assert.equal(task.status?.message, "pending task scheduling");
    assert.deepEqual(world.addresses("t1"), ["10.0.1.3/24", "10.255.0.3/16"]);
    assert.deepEqual(task.endpoint, endpoint);
    await world.stop();
  });

  it("keeps allocated ports and addresses when a service is updated, and releases those it does not need", async () => {
    const world = await new World().start();
    await world.service("web", { ports: [{ targetPort: 80 }, { targetPort: 81 }] });
    const change = async (endpoint: EndpointSpecInput) => {
      await world.store.update((tx) => {
        const service = must(tx.get("service", "web"), "web");
        const spec = aServiceSpec({ ...service.spec, endpoint });
        tx.update("service", { ...service, spec, specVersion: null });
      });
      await settle();
      return world.store.view().get("service", "web")?.endpoint;
    };
    const before = world.store.view().get("service", "web")?.endpoint;
    const after = await change({ ports: [{ targetPort: 81 }, { targetPort: 82 }] });
    assert.deepEqual(
      before?.ports.map((port) => port.publishedPort),
      [30000, 30001],
    );
    assert.deepEqual(
      after?.ports.map((port) => port.publishedPort),
      [30001, 30002],
    );
    assert.deepEqual(after?.virtualIps, before?.virtualIps);
    assert.deepEqual((await change({ mode: "DNSRR" }))?.virtualIps, []);
    await world.stop();
  });

  it("makes a service wait until its port is free", async () => {
    const world = await new World().start();
    const endpoint = { ports: [{ targetPort: 80, publishedPort: 80 }] };
    await world.service("one", endpoint);
    await world.service("two", endpoint);
    await world.tasks("two", ["t2"]);
    assert.equal(world.store.view().get("service", "two")?.endpoint, null);
    assert.match(world.task("t2").status?.err ?? "", /^port 80\/tcp is in use by another service/);
    await world.remove("service", "one");
    assert.equal(world.task("t2").status?.state, "PENDING");
    assert.equal(world.task("t2").status?.err, "");
    await world.stop();
  });

  it("explains that a network is full, and continues when an address is released", async () => {
    const world = await new World().start();
    await world.network("tiny", { ipam: { configs: [{ subnet: "10.9.0.0/29" }] } });
    await world.service("web", null, ["tiny"]);
    await world.tasks("web", ["t1", "t2", "t3", "t4", "t5"]);
    assert.equal(world.task("t4").status?.state, "PENDING");
    assert.deepEqual(
      [world.task("t5").status?.state, world.task("t5").status?.err],
      ["NEW", "network tiny: no free address in 10.9.0.0/29, all 5 are in use"],
    );
    const [address] = world.addresses("t1");
    await world.changeTask("t1", { desiredState: "SHUTDOWN" });
    assert.equal(world.task("t5").status?.state, "NEW", "t1 may still be running");
    await world.changeTask("t1", ended(world.task("t1"), "REJECTED", { kind: "evicted" }));
    assert.equal(world.task("t5").status?.state, "NEW", "nobody has said that t1 stopped");
    await world.changeTask("t1", ended(world.task("t1"), "REJECTED"));
    assert.deepEqual(world.addresses("t5"), [address]);
    await world.stop();
  });

  it("allocates nothing twice after a change of leader", async () => {
    const world = await new World().start();
    await world.network("back");
    await world.service("web", null, ["back"]);
    await world.tasks("web", ["t1", "t2"]);
    await world.changeTask("t1", ended(world.task("t1"), "SHUTDOWN"));
    await world.stop();
    await world.start();
    await world.tasks("web", ["t3"]);
    assert.deepEqual(world.addresses("t2"), ["10.0.1.4/24"]);
    assert.deepEqual(world.addresses("t3"), ["10.0.1.5/24"]);
    await world.stop();
  });

  it("tries again after a failed commit", async () => {
    const world = await new World().start();
    await world.network("back");
    await world.service("web", null, ["back"]);
    const task = aTask({ id: "t1", serviceId: "web", status: { state: "NEW" }, nodeId: "" });
    const spec = aTaskSpec({ networks: [{ target: "back" }] });
    world.seed("task", { ...task, spec });
    world.proposer.refusal = new ClusterError("UNAVAILABLE", "no quorum");
    await world.clock.run(20_000);
    assert.equal(world.task("t1").status?.state, "NEW");
    world.proposer.refusal = undefined;
    await world.clock.run(5_000);
    assert.deepEqual(world.addresses("t1"), ["10.0.1.3/24"]);
    await world.stop();
  });

  // With many objects, one entry repeats earlier allocations without a change to any object that was changed before.
  for (const count of [1, 60]) {
    it(`allocates no address to ${count} new services that a late entry gives to a task`, async () => {
      const world = await new World().start();
      await world.network("back");
      await world.service("web", null, ["back"]);
      const task = aTaskSpec({ networks: [{ target: "back" }] });
      const ids = Array.from({ length: count }, (_, at) => `new${at}`);
      world.proposer.hold();
      world.seed(
        "task",
        aTask({ id: "t1", serviceId: "web", spec: task, status: { state: "NEW" }, nodeId: "" }),
      );
      const made = world.store.update((tx) => {
        for (const id of ids) {
          const spec = aServiceSpec({ annotations: { name: id }, task, endpoint: null });
          tx.create("service", aService({ id, spec, specVersion: null }));
        }
      });
      await settle();
      world.proposer.release(1);
      await made;
      world.proposer.expire();
      await world.clock.run(1_000);
      assert.equal(world.task("t1").status?.state, "NEW", "its address is still in the log only");
      world.proposer.release();
      await world.clock.run(10_000);
      assert.deepEqual(world.addresses("t1"), ["10.0.1.3/24"]);
      for (const id of ids) {
        assert.equal(world.store.view().get("service", id)?.endpoint?.virtualIps.length, 1);
      }
      await world.stop();
    });
  }

  it("allocates addresses for 1,000 tasks with few proposals", async () => {
    const world = await new World().start();
    await world.network("wide", { ipam: { configs: [{ subnet: "10.20.0.0/16" }] } });
    await world.service("web", null, ["wide"]);
    const before = world.proposer.proposals;
    const ids = Array.from({ length: 1000 }, (_, n) => `t${n}`);
    await world.tasks("web", ids);
    await settle();
    const given = new Set(ids.flatMap((id) => world.addresses(id)));
    assert.equal(given.size, 1000);
    assert.ok(
      world.proposer.proposals - before <= 44,
      `${world.proposer.proposals - before} proposals`,
    );
    await world.stop();
  });

  it("reports a full ingress network once, and reserves some addresses for services", async () => {
    const world = new World();
    const networkDefaults = { addressPools: ["10.20.0.0/16"], subnetSize: 24 };
    await world.store.update((tx) => tx.create("cluster", aCluster({ networkDefaults })));
    await world.start();
    await world.nodes(300);
    for (const id of ["one", "two"]) await world.service(id, { ports: [{ targetPort: 80 }] });
    await world.tasks("one", ["t1"]);
    assert.equal(world.addresses("t1").length, 1);
    assert.equal(world.attachments().flat().length, 222);
    assert.equal(world.reasons.length, 1);
    assert.match(world.reasons[0] ?? "", /10\.20\.0\.0\/24 has too few addresses for all nodes/);

    // The solution that the error message suggests.
    const ingress = must(world.store.view().byName("network", "ingress"), "ingress");
    for (const id of ["one", "two"]) await world.remove("service", id);
    await world.remove("network", ingress.id);
    const ipam = { configs: [{ subnet: "10.255.0.0/16" }] };
    await world.network("mesh", { ingress: true, ipam });
    await world.service("three", { ports: [{ targetPort: 80 }] });
    const networks = new Set(world.attachments().map(([own]) => own?.networkId));
    assert.deepEqual([...networks], ["mesh"]);
    assert.equal(world.reasons.length, 1);
    await world.stop();
  });
});
