import assert from "node:assert/strict";
import type { MountInput } from "../../../../../../src/gen/skep/Mount.ts";
import type { ReleaseStepInput } from "../../../../../../src/gen/skep/ReleaseStep.ts";
import type { ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import { observedState } from "../../../../../../src/manager/orchestrator/task-queries.ts";
import { type ReleaseCluster, step } from "./release-cluster.ts";

/** A volume on a share. No home holds its tasks on one node, so nothing but a handover keeps them apart. */
export function share(source: string, more: MountInput = {}): MountInput {
  const driverOptions = { type: "nfs", device: `:/${source}` };
  return {
    type: "VOLUME",
    source,
    target: "/data",
    ...more,
    volume: { driverOptions, ...more.volume },
  };
}

/** A service with one mount. */
export function writer(
  name: string,
  image: string,
  mount: string | MountInput,
  more: ServiceSpecInput = {},
  after: Record<string, string> = {},
): ReleaseStepInput {
  const mounts = [typeof mount === "string" ? share(mount) : mount];
  return step(name, image, { ...more, task: { ...more.task, container: { mounts } } }, after);
}

/** Returns a check that no two services have written one source at the same time since this call. */
export function watchWriters(cluster: ReleaseCluster): () => void {
  const clashes = new Set<string>();
  cluster.memory.store.subscribe(() => {
    const writers = new Map<string, string>();
    for (const task of cluster.view.all("task")) {
      const [mount] = task.spec?.container?.mounts ?? [];
      if (mount === undefined || mount.readOnly || observedState(task) !== "RUNNING") continue;
      if ((writers.get(mount.source) ?? task.serviceId) !== task.serviceId)
        clashes.add(mount.source);
      writers.set(mount.source, task.serviceId);
    }
  });
  return () => assert.deepEqual([...clashes], [], "two services have written at once");
}
