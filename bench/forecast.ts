import { setImmediate } from "node:timers/promises";
import { systemClock } from "../src/base/clock.ts";
import { featureNames } from "../src/model/features/features.ts";
import { forecast } from "../src/platform/problems/manager/risks/forecast.ts";
import type { StoreView } from "../src/store/store-view.ts";
import {
  aCluster,
  aNode,
  aService,
  aServiceSpec,
  aTask,
  aTaskSpec,
} from "../test/support/fakes/builders.ts";
import { createBareStore } from "../test/support/fakes/memory-proposer.ts";
import { measureLoopBlocking, threadCpuMs } from "./event-loop-blocking.ts";
import { median } from "./median.ts";

// The leader's work for `skep swarm check` on 50 nodes. Ten times the tasks may take ten times as long.

const nodes = 50;
const rounds = 7;
/** Raft's heartbeats are this far apart. */
const heartbeatMs = 100;

const shapes: Record<string, (tasks: number) => number> = {
  "services of 10 replicas": () => 10,
  "services of 1 replica": () => 1,
  "4 services": (tasks) => tasks / 4,
};

process.stdout.write(
  "| | 200 tasks | 2,000 tasks | ratio | longest time blocked |\n| --- | --- | --- | --- | --- |\n",
);
for (const [name, replicasOf] of Object.entries(shapes)) {
  const [small, large] = [clusterOf(200, replicasOf(200)), clusterOf(2_000, replicasOf(2_000))];
  const { cpuMaxMs } = await measureLoopBlocking(async () => {
    await setImmediate(); // The first step must be measured too.
    await cpuMsOf(large);
  });
  const times: [number, number][] = [];
  for (let round = 0; round < rounds; round += 1)
    times.push([await cpuMsOf(small), await cpuMsOf(large)]);
  const [smallMs, largeMs] = [median(times.map(([ms]) => ms)), median(times.map(([, ms]) => ms))];
  const cells = [
    name,
    `${smallMs.toFixed(0)} ms`,
    `${largeMs.toFixed(0)} ms`,
    (largeMs / smallMs).toFixed(1),
    `${cpuMaxMs.toFixed(0)} ms`,
  ];
  process.stdout.write(`| ${cells.join(" | ")} |\n`);
  if (largeMs > 10 * smallMs || cpuMaxMs >= heartbeatMs) process.exitCode = 1;
}

async function cpuMsOf(view: StoreView): Promise<number> {
  const startMs = threadCpuMs();
  await forecast(view, { node: "", sites: new Map() }, systemClock);
  return threadCpuMs() - startMs;
}

/** All tasks have a reservation and a constraint, and every tenth service has a volume for each slot. */
function clusterOf(tasks: number, replicas: number): StoreView {
  const { store, seed } = createBareStore();
  const images = Array.from({ length: 20 }, (_, at) => ({
    id: `sha256:${String(at).padStart(64, "0")}`,
    architecture: "amd64",
  }));
  seed("cluster", aCluster());
  for (let at = 0; at < nodes; at += 1) {
    const description = {
      ...aNode().description,
      hostname: `n${at}`,
      features: [...featureNames],
      volumes: {},
      images: { images },
    };
    seed("node", aNode({ id: `n${at}`, description }));
  }
  for (let at = 0; at < tasks / replicas; at += 1) {
    const name = `s${at}`;
    const hasVolumes = at % 10 === 0;
    const spec = aTaskSpec({
      container: {
        image: images[at % images.length]?.id ?? "",
        mounts: hasVolumes
          ? [{ type: "VOLUME", source: `${name}-{{.Task.Slot}}`, target: "/data" }]
          : [],
      },
      resources: { reservations: { memoryBytes: 2 ** 27 } },
      placement: { constraints: ["node.role==worker"] },
    });
    seed(
      "service",
      aService({
        id: name,
        spec: aServiceSpec({ annotations: { name }, task: spec, replicated: { replicas } }),
      }),
    );
    for (let slot = 1; slot <= replicas; slot += 1) {
      const [id, nodeId] = [`${name}-${slot}`, `n${(at * replicas + slot) % nodes}`];
      seed(
        "task",
        aTask({ id, serviceId: name, serviceAnnotations: { name }, slot, nodeId, spec }),
      );
      if (hasVolumes)
        seed("volume", {
          id,
          name: id,
          home: { nodeId, copyId: id },
          users: [{ service: name, slot, isCurrent: true }],
        });
    }
  }
  return store.view();
}
