import type { Table } from "../../../api/fields/field.ts";
import { serviceFields } from "../../../api/fields/service-fields.ts";
import { setFields } from "../../../api/fields/set-fields.ts";
import { composeKeyOf } from "../../../api/specs/compose-key.ts";
import { autoscaleIn, autoscaleLabel } from "../../../api/syntax/autoscale/policy.ts";
import { privilegeLabels } from "../../../api/syntax/privileges/privilege-labels.ts";
import { stackLabel } from "../../../api/syntax/stack-label.ts";
import { capabilityName } from "../../../base/kernel/capability-names.ts";
import type { Mount } from "../../../gen/skep/Mount.ts";
import type { NetworkSpecInput } from "../../../gen/skep/NetworkSpec.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import { defaultCapabilities } from "../../../model/containers/default-capabilities.ts";
import { adminPrivilegeKeys } from "../../../model/containers/privileges/task-privileges.ts";
import { defaultVxlanPort, workerImagePort } from "../../../model/defaults.ts";
import { cloudMetadataLabel, withoutClosingLabel } from "../../../model/networks/cloud-metadata.ts";
import { defaultWireguardPort } from "../../../model/networks/encrypted-network.ts";
import { hostNetwork } from "../../../model/networks/host-network.ts";
import { specName } from "../../../model/object-name.ts";
import { confinedOptionLabels } from "../../../model/task-options.ts";
import { serviceSpecJson } from "../../translate/services/service-spec.ts";
import { type RequiredRight, requiresAdmin } from "../refusal.ts";
import { stackOf } from "./deployer.ts";
import type { StackNames } from "./stack-names.ts";

/**
 * Log drivers that deployers may use. The others make the daemon write to the host's journal, or connect to an address.
 */
const fileLogDrivers = ["", "json-file", "local", "none"];
/**
 * The "skep." setting labels that deployers may set, as they affect only their own service. `authorizeSpec` checks
 * routes.
 */
const harmlessSetting =
  /^skep\.(accept|schedule(\.timezone|\.overlap)?|autoscale|database|rebalance|update-(canary|probe)|job-timeout|access-log|stop-(delay|drain-period)|keep-source|routes|host-ip)$/;
const harmlessNetworkOptions = ["encrypted", "com.docker.network.driver.mtu"];
/** The Docker API without and with TLS, swarm management, and Skep's other ports. */
const daemonPorts = [2375, 2376, 2377, defaultVxlanPort, workerImagePort, defaultWireguardPort];

/**
 * The rights required by service settings that reach outside the stack. References to cluster objects are not checked
 * here.
 */
export function* rightsForService(spec: ServiceSpec, names: StackNames): Iterable<RequiredRight> {
  yield* rightsForValues(spec, names);
  yield* rightsForFields(serviceFields, serviceSpecJson(spec));
}

/** Every field that is set requires the right "admin", unless its row in the field table allows it for deployers. */
export function* rightsForFields(table: Table, json: unknown): Iterable<RequiredRight> {
  for (const { path, value, row } of setFields(table, json)) {
    if (row?.deployers === undefined && value !== false && value !== "")
      yield requiresAdmin(`set ${composeKeyOf(path)}`);
  }
}

// Checks the fields that deployers may set only to certain values.
function* rightsForValues(spec: ServiceSpec, names: StackNames): Iterable<RequiredRight> {
  const { task } = spec;
  for (const key of Object.keys(spec.annotations?.labels ?? {})) {
    if (key.startsWith("skep.") && !harmlessSetting.test(key))
      yield requiresAdmin(`set the label ${key}`);
    if (key === autoscaleLabel && autoscaleIn(spec.annotations?.labels)?.includes("query")) {
      yield { right: "read", action: "autoscale by a query, which can read all of Prometheus" };
    }
  }
  for (const { publishedPort: port } of spec.endpoint?.ports ?? []) {
    // Port 0 lets the swarm choose one.
    const isSystemPort = port < 1024 && ![0, 80, 443].includes(port);
    const isReserved = isSystemPort || daemonPorts.includes(port);
    if (isReserved) yield { right: `port=${port}`, action: `publish the port ${port}` };
  }
  const logDriver = task?.logDriver?.name ?? "";
  if (!fileLogDrivers.includes(logDriver)) yield requiresAdmin(`use the log driver ${logDriver}`);
  // Without a name, the options go to the node's default driver.
  for (const option of Object.keys(task?.logDriver?.options ?? {})) {
    if (option.startsWith("syslog-")) yield requiresAdmin(`set the log option ${option}`);
  }
  for (const { target } of task?.networks ?? []) {
    if (target === hostNetwork) yield requiresAdmin("use the host's network");
  }
  const container = task?.container;
  if (!container) return;
  for (const key of adminPrivilegeKeys(container)) yield requiresAdmin(`set ${key}`);
  // Some container options are stored as internal labels. Skip those that need no right, such as shm_size, which is as
  // harmless as a tmpfs mount.
  const { [privilegeLabels.shm_size]: _shmSize, ...labels } = container.labels;
  for (const label of confinedOptionLabels) delete labels[label];
  if (names.hasMetadataAccess(specName(spec))) delete labels[cloudMetadataLabel];
  yield* rightsForLabels("containers", withoutClosingLabel(labels));
  for (const name of container.capabilityAdd) {
    // Hardened services drop all capabilities, and add some of the default ones again.
    if (!defaultCapabilities.includes(capabilityName(name)))
      yield requiresAdmin(`add the capability ${name}`);
  }
  if (container.oomScoreAdj < 0) yield requiresAdmin("lower the OOM score");
  for (const { name } of container.ulimits) {
    // These limits let a process raise its scheduling priority.
    if (/rtprio|nice/i.test(name)) yield requiresAdmin(`set the ulimit ${name}`);
  }
  for (const mount of container.mounts) yield* rightsForMount(mount, spec, names);
}

/** The rights required to create a network. An ordinary overlay network requires none. */
export function* rightsForNetwork({ driver, ingress }: NetworkSpecInput): Iterable<RequiredRight> {
  if (driver?.name !== "overlay")
    yield requiresAdmin(`create a network with the driver ${driver?.name}`);
  if (ingress) yield requiresAdmin("create the ingress network");
  for (const option of Object.keys(driver?.options ?? {})) {
    if (!harmlessNetworkOptions.includes(option))
      yield requiresAdmin(`set the network option ${option}`);
  }
}

function* rightsForMount(
  mount: Mount,
  spec: ServiceSpec,
  names: StackNames,
): Iterable<RequiredRight> {
  const { type, source, target, volume } = mount;
  if (type === "TMPFS") return;
  if (type !== "VOLUME") return yield requiresAdmin(`use a bind mount of ${source}`);
  const hasCustomDriver = (volume?.driver || "local") !== "local";
  const hasDriverOptions = Object.keys(volume?.driverOptions ?? {}).length > 0;
  if (hasCustomDriver || hasDriverOptions) {
    yield requiresAdmin(`set a driver or driver options for the volume at ${target}`);
  }
  yield* rightsForLabels("volumes", volume?.labels ?? {});
  const isAnonymous = source === "";
  if (isAnonymous || names.ownsVolume(mount, spec)) return;
  const stack = stackOf(spec);
  yield {
    // A template can expand to many names, so no `volume=` right covers it.
    right: source.includes("{{") ? "admin" : `volume=${source}`,
    action: `mount the volume ${source}, which does not belong to the stack ${stack}`,
  };
  // The label would make the volume look like this stack's, and so lock its owner out.
  if (volume?.labels[stackLabel] !== undefined) {
    yield requiresAdmin(
      `define the volume ${source} in the stack ${stack}; declare it as external`,
    );
  }
  // The "skep." labels of any mount set the volume's policy, which would also affect the stack that owns it.
  for (const key of Object.keys(volume?.labels ?? {})) {
    if (key.startsWith("skep."))
      yield requiresAdmin(`set the label ${key} of the volume ${source}`);
  }
}

function* rightsForLabels(
  objects: string,
  labels: Readonly<Record<string, string>>,
): Iterable<RequiredRight> {
  // Nodes recognize their own objects by such labels.
  const internal = Object.keys(labels).find((key) => key.startsWith("io.skep."));
  if (internal !== undefined) {
    const key = composeKeyOf(`TaskTemplate.ContainerSpec.Labels[${internal}]`);
    const isOption = objects === "containers" && !key.startsWith("labels.");
    yield requiresAdmin(isOption ? `set ${key}` : `set the label ${internal}`);
  }
  const stack = labels[stackLabel];
  if (stack !== undefined)
    yield { right: `deploy=${stack}`, action: `give ${objects} the label of that stack` };
}
