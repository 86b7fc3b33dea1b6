import { errorMessage } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { ContainerRuntime } from "../../runtime/container-runtime.ts";
import type { ContainerSpec } from "../../runtime/container-spec.ts";
import type { ReusableContainers } from "../../runtime/reusable-containers.ts";
import { type ContainerVolumes, prepareMounts } from "./container-volumes.ts";
import { type LaunchNetworkDeps, openNetwork } from "./launch-network.ts";
import { type LinkDeps, linkedEnv } from "./links.ts";
import { planLaunch } from "./plan-launch.ts";
import type { StandaloneRecord } from "./standalone-record.ts";

/** The parts of the runtime that one container needs. */
export type StandaloneRuntime = Pick<
  ContainerRuntime,
  "find" | "info" | "spec" | "wait" | "onOom" | "stop" | "kill" | "remove" | "exec"
> & {
  readonly freezer: Pick<ContainerRuntime["freezer"], "pausedMs">;
  readonly reusable: Pick<
    ReusableContainers,
    "launch" | "reset" | "pause" | "unpause" | "isPaused"
  >;
};

export interface RunDeps extends LaunchNetworkDeps, Pick<LinkDeps, "recordOf"> {
  readonly runtime: StandaloneRuntime;
  readonly volumes: ContainerVolumes;
  readonly log: Logger;
}

/** Sets up the mounts and the network for one run. After an error the caller must call `releaseRun`. */
export async function prepareRun(record: StandaloneRecord, deps: RunDeps): Promise<ContainerSpec> {
  const { layerPaths } = deps.runtime.spec(record.id);
  const linkVariables = linkedEnv(record, deps);
  const mounts = await prepareMounts(record, layerPaths, deps.volumes);
  const network = await openNetwork(record, deps);
  const spec = planLaunch({ record, layerPaths, mounts, network });
  return { ...spec, env: [...linkVariables, ...spec.env] };
}

/** Releases the resources that a container needs only while it runs. Logs failures and never rejects. */
export async function releaseRun(id: string, deps: RunDeps): Promise<void> {
  const { runtime, networks, volumes, log } = deps;
  const steps = [
    () => runtime.reusable.reset(id),
    () => networks.close(id),
    () => volumes.release(id),
  ];
  for (const step of steps) {
    await step().catch((error: unknown) => {
      log.warn(
        { containerId: id, err: errorMessage(error) },
        "could not release all resources of a container",
      );
    });
  }
}

/** Removes a container from the runtime, the networks and the volumes, as far as it exists there. */
export async function removeFromHost(id: string, deps: RunDeps): Promise<void> {
  const { runtime, networks, volumes } = deps;
  await networks.close(id);
  if (runtime.find(id) !== undefined) await runtime.remove(id, { force: true });
  await volumes.release(id);
}
