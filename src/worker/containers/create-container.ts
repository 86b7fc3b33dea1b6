import { cpus } from "node:os";
import { isClusterError } from "../../base/errors.ts";
import type { Image } from "../../image/image.ts";
import type { ContainerConfig } from "../../model/containers/container-config.ts";
import { checkLogConfig } from "../../model/containers/log-config.ts";
import { checkMountCount } from "../../model/validate/mount-counts.ts";
import type { ContainerRuntime } from "../../runtime/container-runtime.ts";
import { checkRemappable } from "../../runtime/userns/remap-spec.ts";
import { checkConfig } from "./check-config.ts";
import type { ContainerNetworks } from "./container-networks.ts";
import { type ContainerVolumes, prepareMounts } from "./container-volumes.ts";
import { initialEndpoints } from "./launch-network.ts";
import { planLaunch } from "./plan-launch.ts";
import type { RecordStore } from "./record-store.ts";
import { resolveConfig } from "./resolve-config.ts";
import type { StandaloneRecord } from "./standalone-record.ts";

/** The settings of a new container, with the defaults of its image and of the daemon. Throws INVALID_ARGUMENT. */
export function resolveContainerSettings(
  id: string,
  requested: ContainerConfig,
  image: Image,
  {
    runtime,
    networks,
  }: { readonly runtime: ContainerRuntime; readonly networks: ContainerNetworks },
): Pick<StandaloneRecord, "config" | "endpoints"> {
  checkConfig(requested, cpus().length);
  if (runtime.remap !== undefined && !requested.hostOptions?.hostUsers) {
    checkRemappable({ ...requested, hostNetwork: requested.networkMode === "host" });
  }
  const log = runtime.containerLogs.withDefaults({
    driver: requested.logDriver,
    options: requested.logOptions,
  });
  checkLogConfig(log);
  const withLog = { ...requested, logDriver: log.driver, logOptions: log.options };
  const config = resolveConfig(withLog, image.config, id);
  const { mounts, volumes, tmpfs } = config;
  const targets = [...mounts.map(({ target }) => target), ...volumes, ...Object.keys(tmpfs)];
  checkMountCount("the container", "mounts", new Set(targets).size);
  const endpoints = initialEndpoints(config);
  for (const { network } of endpoints) checkNetwork(network, networks);
  return { config, endpoints };
}

interface StoreDeps {
  readonly runtime: ContainerRuntime;
  readonly volumes: ContainerVolumes;
  readonly records: RecordStore;
}

/** Creates the volumes, record and writable layer of a new container. Rolls all of them back on error. */
export async function storeContainer(
  record: StandaloneRecord,
  layerPaths: readonly string[],
  { runtime, volumes, records }: StoreDeps,
): Promise<void> {
  const { id } = record;
  try {
    const mounts = await prepareMounts(record, layerPaths, volumes);
    await records.save(record);
    await runtime.reusable.define(definitionOf(record, layerPaths, mounts));
    // The runtime knows the container now, so its volumes count as used without this reservation.
    await volumes.release(id);
  } catch (error) {
    await volumes.abandon(id);
    if (runtime.find(id) !== undefined) await runtime.remove(id);
    await records.remove(id);
    await volumes.release(id);
    throw error;
  }
}

/**
 * The runtime spec of a container that has not run yet. Registering it marks the image layers and volumes as in use.
 */
export function definitionOf(
  record: StandaloneRecord,
  layerPaths: readonly string[],
  mounts: Parameters<typeof planLaunch>[0]["mounts"],
): ReturnType<typeof planLaunch> {
  const hostname = record.config.hostname || "localhost";
  const network = { namespacePath: undefined, isHost: false, hosts: "", resolvConf: "", hostname };
  return planLaunch({ record, layerPaths, mounts, network });
}

// A missing network is only an error at the start, because it may be created until then. Other errors are reported now.
function checkNetwork(network: string, networks: ContainerNetworks): void {
  try {
    networks.find(network);
  } catch (error) {
    if (!isClusterError(error, "NOT_FOUND")) throw error;
  }
}
