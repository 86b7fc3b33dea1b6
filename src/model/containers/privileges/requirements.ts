import { chooseGpus, gpuText } from "../../../api/syntax/privileges/device-requests.ts";
import type { PrivilegeKey } from "../../../api/syntax/privileges/privilege-labels.ts";
import type { NodeDescription } from "../../../gen/skep/NodeDescription.ts";
import type { NodeOffers } from "../../../gen/skep/NodeOffers.ts";
import type { TaskPrivileges } from "./task-privileges.ts";

/** A condition that a node must meet to run a task with a privilege key, such as `privileged` or `devices`. */
export interface Requirement {
  readonly key: PrivilegeKey;
  /** Whether this is about hardware, which a task waits for instead of running without it. */
  readonly isHardware?: true;
  isNeeded(requested: TaskPrivileges): boolean;
  isMet(requested: TaskPrivileges, offers: NodeOffers): boolean;
  /** Describes the unmet condition. Callers append, for example, "on 2 nodes". */
  describeUnmet(requested: TaskPrivileges): string;
}

/** Subfolders of /dev that nodes omit from their device list, because the entries are transient or aliases. */
export const unlistedDeviceFolders = ["block", "char", "fd", "hugepages", "mqueue", "pts", "shm"];

const devicesAllowed = {
  isMet: (_: TaskPrivileges, offers: NodeOffers) => offers.allowsDevices,
  describeUnmet: () => "skepd runs without --allow-devices",
};

/** In the order in which they are checked. */
export const requirements: readonly Requirement[] = [
  {
    key: "privileged",
    isNeeded: ({ privileged }) => privileged,
    isMet: (_, offers) => offers.allowsPrivileged,
    describeUnmet: () => "skepd runs without --allow-privileged",
  },
  { key: "devices", isNeeded: hasDevices, ...devicesAllowed },
  { key: "gpus", isNeeded: hasGpus, ...devicesAllowed },
  {
    key: "pid",
    // A privileged task leaves the user namespace.
    isNeeded: ({ hostPid, privileged }) => hostPid && !privileged,
    isMet: (_, offers) => !offers.remapsUsers,
    describeUnmet: () => "--userns-remap rules out the host's PID namespace",
  },
  {
    key: "security_opt",
    isNeeded: ({ apparmorProfile }) => apparmorProfile !== undefined,
    isMet: ({ apparmorProfile = "" }, offers) => offers.apparmorProfiles.includes(apparmorProfile),
    describeUnmet: ({ apparmorProfile }) => `the AppArmor profile ${apparmorProfile} is not loaded`,
  },
  {
    key: "devices",
    isHardware: true,
    isNeeded: hasDevices,
    isMet: (requested, offers) =>
      deviceNamesOf(requested).every(
        (name) => !isReportedByNodes(name) || offers.devices.includes(name),
      ),
    describeUnmet(requested) {
      const names = deviceNamesOf(requested);
      return `${names.length === 1 ? "the device" : "one of the devices"} ${names.join(", ")} is missing`;
    },
  },
  {
    key: "gpus",
    isHardware: true,
    isNeeded: hasGpus,
    isMet: ({ gpus = "all" }, offers) => chooseGpus(gpus, offers.devices) !== undefined,
    describeUnmet: ({ gpus = "all" }) => `no CDI file has the GPUs for gpus=${gpuText(gpus)}`,
  },
];

const noOffers: NodeOffers = {
  allowsPrivileged: false,
  allowsDevices: false,
  remapsUsers: false,
  devices: [],
  apparmorProfiles: [],
};

export function offersOf(description: NodeDescription | null): NodeOffers {
  return description?.offers ?? noOffers;
}

/** The requirements of a task that the node does not meet. */
export function unmetRequirements(
  requested: TaskPrivileges,
  description: NodeDescription | null,
): Requirement[] {
  const offers = offersOf(description);
  return requirements.filter(
    (requirement) => requirement.isNeeded(requested) && !requirement.isMet(requested, offers),
  );
}

function hasDevices(requested: TaskPrivileges): boolean {
  return deviceNamesOf(requested).length > 0;
}

function hasGpus({ gpus }: TaskPrivileges): boolean {
  return gpus !== undefined;
}

function deviceNamesOf({ devices, cdiDevices }: TaskPrivileges): string[] {
  return [...devices.map(({ hostPath }) => hostPath), ...cdiDevices];
}

// Whether the device would appear in a node's device list. Other paths can only be checked when the task starts.
function isReportedByNodes(name: string): boolean {
  const isCdiName = !name.startsWith("/");
  if (isCdiName) return true;
  const [, root, entry] = name.split("/");
  return root === "dev" && entry !== undefined && !unlistedDeviceFolders.includes(entry);
}
