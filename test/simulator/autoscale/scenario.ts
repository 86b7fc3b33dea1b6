import assert from "node:assert/strict";
import type { ServiceSpec } from "../../../src/gen/skep/ServiceSpec.ts";
import { timestampMs } from "../../../src/model/time.ts";
import { aServiceSpec, aTaskSpec } from "../../support/fakes/builders.ts";
import { AutoscaleSim } from "./autoscale-sim.ts";

/** Changes the load while leaders and agents fail, and asserts the number of replicas after each step. */
export async function runAutoscaleScenario(seed: number): Promise<void> {
  const sim = new AutoscaleSim(seed);
  await sim.formCluster();
  await sim.complete(sim.leader.control?.createService({ spec: specOf("web:1") }));
  await riseWhileLeaderFails(sim);
  await loseWorker(sim);
  await riseDuringUpdate(sim);
  await fallWithoutMeasurements(sim);
}

async function riseWhileLeaderFails(sim: AutoscaleSim): Promise<void> {
  const before = sim.running.map(({ id }) => id);
  sim.loadCpus = 2.6;
  await sim.pass(25 * sim.random.float());
  await crashLeader(sim);
  await sim.pass(35);
  assert.deepEqual(counts(sim), [4]);
  assert.equal(sim.running.filter(({ id }) => before.includes(id)).length, 2);
}

async function loseWorker(sim: AutoscaleSim): Promise<void> {
  sim.agents.find(({ name }) => name === sim.running[0]?.nodeId)?.crash();
  await sim.pass(50);
  assert.deepEqual([counts(sim), sim.running.length], [[4], 4]);
}

async function riseDuringUpdate(sim: AutoscaleSim): Promise<void> {
  const { id: serviceId, specVersion: version } = sim.web;
  const request = {
    serviceId,
    version,
    spec: specOf("web:2"),
    rollback: false,
    registryAuthFrom: "spec",
  };
  await sim.complete(sim.leader.control?.updateService(request));
  sim.loadCpus = 4;
  await sim.pass(100);
  const { autoscale, updateStatus, previousSpec } = sim.web;
  assert.equal(updateStatus?.state, "UPDATE_COMPLETED");
  assert.ok(timestampMs(autoscale?.changes.at(-2)?.at) > timestampMs(updateStatus.completedAt));
  assert.equal(sim.running.length, 6);
  assert.equal(previousSpec?.task?.container?.image, "web:1");
}

async function fallWithoutMeasurements(sim: AutoscaleSim): Promise<void> {
  sim.silentWorker = sim.running[0]?.nodeId;
  sim.loadCpus = 0.1;
  await sim.pass(60);
  sim.silentWorker = undefined;
  await sim.pass(25);
  await crashLeader(sim);
  await sim.pass(25);
  assert.equal(sim.running.length, 6, "a new leader waits for the whole delay");
  await sim.pass(50);
  assert.deepEqual([counts(sim).slice(-3), sim.running.length], [[6, 3, 2], 2]);
}

async function crashLeader(sim: AutoscaleSim): Promise<void> {
  const { leader } = sim;
  leader.crash(true);
  await sim.pass(5);
  leader.start();
}

/** The numbers of replicas that the autoscaler has chosen, oldest first. */
function counts({ web }: AutoscaleSim): number[] {
  return (web.autoscale?.changes ?? []).map(({ to }) => to).reverse();
}

function specOf(image: string): ServiceSpec {
  return aServiceSpec({
    annotations: {
      name: "web",
      labels: { "skep.autoscale": "min=2,max=20,cpu=70,down-after=30s" },
    },
    task: aTaskSpec({ container: { image } }),
    update: { parallelism: 1, delay: { seconds: 10 } },
  });
}
