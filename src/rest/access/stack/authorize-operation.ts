// Whoever may deploy a stack may operate it. A command in a task can do all that the task's spec allows, so it needs
// the rights to deploy that spec.
import { must } from "../../../base/assert.ts";
import type { DebugRequestInput } from "../../../gen/skep/DebugRequest.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import type { VolumeFilesRequestInput } from "../../../gen/skep/VolumeFilesRequest.ts";
import { findForeignBuild } from "../../../model/images/foreign-builds.ts";
import { specName } from "../../../model/object-name.ts";
import { isWriteAction } from "../../../platform/exec/model/task-exec.ts";
import type { ClusterApi } from "../../backend/cluster-api.ts";
import { noFilters } from "../../translate/cluster/list-filters.ts";
import { requiresAdmin } from "../refusal.ts";
import { authorizeSpec, readStackNames } from "./authorize-service.ts";
import { type Deployer, stackOf } from "./deployer.ts";
import { readForeignBuilds } from "./foreign-builds.ts";
import { rightsForService } from "./required-rights.ts";
import { rightsForVolumeId } from "./stack-volumes.ts";

/** Throws a Refusal unless the user may run commands with the settings of `spec`. */
export async function authorizeEntry(
  cluster: ClusterApi,
  deployer: Deployer,
  spec: ServiceSpec,
): Promise<void> {
  const [name, stack] = [specName(spec), stackOf(spec)];
  const action = `work inside the service ${name}`;
  const instead = deployer.readingOf(spec);
  deployer.require([{ right: stack === "" ? "admin" : `deploy=${stack}`, action, instead }]);
  const missing = await deployer.collectMissingRights(stack, async (recorder) => {
    await authorizeSpec(cluster, recorder, spec);
  });
  deployer.require(
    missing.map((need) => ({
      ...need,
      action: `${action}, whose settings ${need.action}`,
      instead,
    })),
  );
}

/** Like `authorizeEntry`, for the spec that a task runs with. Its service may have a more harmless one by now. */
export async function authorizeTask(
  cluster: ClusterApi,
  deployer: Deployer,
  taskId: string,
): Promise<void> {
  if (taskId === "") deployer.require([requiresAdmin("work inside a standalone container")]);
  const task = must((await cluster.getTask({ ref: taskId })).task, "the task");
  if (task.serviceId === "")
    deployer.require([requiresAdmin("work inside a container that belongs to no service")]);
  const { service } = await cluster.getService({ ref: task.serviceId });
  await authorizeEntry(cluster, deployer, {
    ...must(service?.spec, "the service's spec"),
    task: task.spec,
  });
}

export async function authorizeExec(
  cluster: ClusterApi,
  deployer: Deployer,
  taskId: string,
  { privileged }: { readonly privileged: boolean },
): Promise<void> {
  await authorizeTask(cluster, deployer, taskId);
  const instead = "leave out --privileged, and use --user root";
  if (privileged) deployer.require([{ ...requiresAdmin("run a privileged command"), instead }]);
}

/** A debug container shows all files of its image, and those may be private to the stack that has built it. */
export async function authorizeDebugImage(
  cluster: ClusterApi,
  deployer: Deployer,
  { image = "" }: DebugRequestInput,
): Promise<void> {
  const stack = findForeignBuild(await readForeignBuilds(cluster, deployer), image)?.stack;
  if (stack === undefined) return;
  const action = `debug with an image that the stack ${stack} has built`;
  deployer.require([{ right: `deploy=${stack}`, action, instead: "leave out --image" }]);
}

/** Throws a Refusal unless the user may read or write the files of a volume. */
export async function authorizeVolumeFiles(
  cluster: ClusterApi,
  deployer: Deployer,
  { volume: id = "", action = "" }: VolumeFilesRequestInput,
): Promise<void> {
  const names = await readStackNames(cluster, deployer);
  deployer.require(rightsForVolumeId("copy the files of", id, "", names));
  const volumes = names.volumes.filter((volume) => volume.id === id);
  if (volumes.some(({ policy }) => policy === "external")) {
    const why = "which has a driver or driver options, and may be any folder of a host";
    deployer.require([requiresAdmin(`copy the files of the volume ${id}, ${why}`)]);
  }
  if (!isWriteAction(action)) return;
  // A service may execute what is written to its volume. Other stacks' services have been given the volume as it is.
  const users = new Set(volumes.flatMap((volume) => volume.users));
  const { services } = await cluster.listServices({ filters: noFilters });
  for (const { spec } of services) {
    if (!spec || !deployer.owns(spec) || !users.has(specName(spec))) continue;
    const write = `write to the volume ${id} of the service ${specName(spec)}`;
    deployer.require(
      [...rightsForService(spec, names)].map((need) => ({
        ...need,
        action: `${write}, whose settings ${need.action}`,
        instead: "copy files out of it",
      })),
    );
  }
}
