import assert from "node:assert/strict";
import { temporaryLabel } from "../../../../../../src/api/syntax/temporary-label.ts";
import { silentLogger } from "../../../../../../src/base/log.ts";
import {
  removalDelayMs,
  startTimeoutMs,
  TemporaryObjects,
} from "../../../../../../src/platform/deploys/manager/expiry/temporary-objects.ts";
import { removals } from "../../../../../../src/platform/wiring/manager/control/expiries.ts";
import { ReconcileLoop } from "../../../../../../src/store/reconcile-loop.ts";
import { aCluster, aService, aTask } from "../../../../../support/fakes/builders.ts";
import {
  createMemoryStore,
  type MemoryStore,
} from "../../../../../support/fakes/memory-proposer.ts";
import { seededRandom } from "../../../../../support/seeded-random.ts";

const temporary = { [temporaryLabel]: "run-1" };

describe("the temporary objects of a run", () => {
  let memory: MemoryStore;
  let loop: ReconcileLoop;
  const seedFiles = () => {
    memory.seed("secret", { id: "key", spec: { annotations: { name: "key", labels: temporary } } });
    memory.seed("config", { id: "ini", spec: { annotations: { name: "ini", labels: temporary } } });
  };
  const seedService = (replicas = 0, labels: Record<string, string> = temporary) => {
    const annotations = { name: "shop_web-run-0a1b2c", labels };
    memory.seed(
      "service",
      aService({ id: "web", spec: { annotations, replicated: { replicas } } }),
    );
  };
  const seedTask = () =>
    memory.seed(
      "task",
      aTask({ id: "run", serviceId: "", spec: { oneOff: { serviceId: "web" } } }),
    );
  const remainingAfter = async (durationMs: number) => {
    await memory.clock.run(durationMs);
    const view = memory.store.view();
    const services = [...view.all("service")].filter(({ pendingDelete }) => !pendingDelete);
    return [...services, ...view.all("secret"), ...view.all("config")].map(({ id }) => id);
  };

  beforeEach(() => {
    memory = createMemoryStore();
    memory.seed("cluster", aCluster());
    const deps = { ...memory, random: seededRandom(1), log: silentLogger };
    loop = new ReconcileLoop(new TemporaryObjects(removals, memory.clock), deps);
  });
  afterEach(() => loop.stop());

  it("stay while the command runs, and go soon after its task", async () => {
    seedFiles();
    seedService();
    seedTask();
    loop.start();
    assert.deepEqual(await remainingAfter(3 * startTimeoutMs), ["web", "key", "ini"]);
    await memory.store.update((tx) => tx.remove("task", "run"));
    assert.deepEqual(await remainingAfter(removalDelayMs - 1_000), ["web", "key", "ini"]);
    assert.deepEqual(await remainingAfter(2_000), []);
  });

  it("go after a timeout if the client has created no service", async () => {
    seedFiles();
    loop.start();
    assert.deepEqual(await remainingAfter(startTimeoutMs - 1_000), ["key", "ini"]);
    assert.deepEqual(await remainingAfter(2_000), []);
  });

  it("go after a timeout from the last creation if no command starts", async () => {
    seedFiles();
    await memory.clock.run(startTimeoutMs / 2);
    seedService();
    loop.start();
    assert.deepEqual(await remainingAfter(startTimeoutMs - 1_000), ["web", "key", "ini"]);
    assert.deepEqual(await remainingAfter(2_000), []);
  });

  it("stay if somebody has scaled the service up", async () => {
    seedFiles();
    seedService(1);
    loop.start();
    assert.deepEqual(await remainingAfter(3 * startTimeoutMs), ["web", "key", "ini"]);
  });

  it("are not recognized by their names", async () => {
    seedService(0, {});
    loop.start();
    assert.deepEqual(await remainingAfter(3 * startTimeoutMs), ["web"]);
  });
});
