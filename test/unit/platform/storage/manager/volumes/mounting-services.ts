import { composeServiceLabel } from "../../../../../../src/api/syntax/compose-labels.ts";
import { managedVolumeName } from "../../../../../../src/api/syntax/managed-volume.ts";
import { stackLabel } from "../../../../../../src/api/syntax/stack-label.ts";
import { must } from "../../../../../../src/base/assert.ts";
import type { ContainerSpecInput } from "../../../../../../src/gen/skep/ContainerSpec.ts";
import type { MountInput } from "../../../../../../src/gen/skep/Mount.ts";
import type { Node, NodeInput } from "../../../../../../src/gen/skep/Node.ts";
import type { NodeDescriptionInput } from "../../../../../../src/gen/skep/NodeDescription.ts";
import type { PathAnswerInput } from "../../../../../../src/gen/skep/PathAnswer.ts";
import type { ReleaseInput } from "../../../../../../src/gen/skep/Release.ts";
import type { Service, ServiceInput } from "../../../../../../src/gen/skep/Service.ts";
import type { ServiceSpec, ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import type { Task, TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import type { Volume, VolumeInput } from "../../../../../../src/gen/skep/Volume.ts";
import type { StackEdit } from "../../../../../../src/platform/storage/manager/handover/edit.ts";
import type { StoreView } from "../../../../../../src/store/store-view.ts";
import { aTask } from "../../../../../support/fakes/builders.ts";
import { aHolder, aHost, aNamedService, aVolume } from "../../../../../support/fakes/states.ts";

export const ofShop = { [stackLabel]: "shop" };
export const leaderContext = { nowMs: 1_700_000_000_000, newId: () => "new" };
export const drained = { spec: { availability: "DRAIN" } } as const;
export const reconnecting = { status: { state: "UNKNOWN" } } as const;
export const pending = { nodeId: "", status: { state: "PENDING" } } as const;
export const stopped = { desiredState: "SHUTDOWN", status: { state: "SHUTDOWN" } } as const;
export const aMove = {
  id: "t",
  kind: "TRANSFER_MOVE",
  toNodeId: "node2",
  copyId: "copy2",
} as const;

/** The anonymous volume of the service `shop_db` at /data. */
export const anonymous = managedVolumeName("shop", "db", "/data");

export interface Mounting extends ContainerSpecInput {
  /** A constraint allows only `hostN`. */
  readonly on?: number;
  readonly spec?: ServiceSpecInput;
  readonly service?: ServiceInput;
}

/** Gives a service Compose's meaning. */
export const composed = { labels: { [composeServiceLabel]: "db" } };

export function scaledTo(replicas: number): Mounting {
  return { spec: { replicated: { replicas } } };
}

/** Reads `SOURCE[:TARGET[:ro]]`. The target is /data by default, and `VOLUME/PATH` has a subpath. */
export function aMount(text: string, volume: MountInput["volume"] = {}): MountInput {
  const [path = "", target = "/data", mode] = text.split(":");
  const [source = "", subpath = ""] = path.split("/");
  const place = { target, readOnly: mode === "ro" };
  return path.startsWith("/")
    ? { ...place, type: "BIND", source: path }
    : { ...place, type: "VOLUME", source, volume: { subpath, ...volume } };
}

/** A volume at /data whose device is this folder. */
export function aDeviceMount(device: string, name = "device"): MountInput {
  return aMount(name, { driverOptions: { type: "none", o: "bind", device } });
}

/** The service with these labels too. */
export function withServiceLabels(service: Service, labels: Record<string, string>): Service {
  const spec = specIn(service);
  const annotations = { name: service.id, labels: { ...spec.annotations?.labels, ...labels } };
  return { ...service, spec: { ...spec, annotations } };
}

/** A service with these mounts, and by default the image `db:1`. */
export function aMounter(
  name: string,
  mounts: (string | MountInput)[] = ["data"],
  { on, spec, service, ...rest }: Mounting = {},
): Service {
  const container = {
    image: "db:1",
    mounts: mounts.map((mount) => (typeof mount === "string" ? aMount(mount) : mount)),
    ...rest,
  };
  const placement = { constraints: on ? [`node.hostname==host${on}`] : [] };
  return aNamedService(name, { ...spec, task: { container, placement, ...spec?.task } }, service);
}

export function specIn({ spec }: Service): ServiceSpec {
  return must(spec, "the spec");
}

export function volumeIn(view: StoreView, id = "data"): Volume {
  return must(view.get("volume", id), "the volume");
}

export function aTaskOf(service: Service, given: TaskInput = {}): Task {
  const { task, annotations } = specIn(service);
  return aTask({ serviceId: service.id, spec: task, serviceAnnotations: annotations, ...given });
}

export function homeOn(n: number, copyId = `copy${n}`) {
  return { nodeId: `node${n}`, hostname: `host${n}`, copyId };
}

export function usedBy(...names: string[]) {
  return { users: names.map((service) => ({ service, isCurrent: true, hasUsed: true })) };
}

/** A volume on `node1` whose name is also the id of its copy. */
export function aVolumeNamed(name: string, given: VolumeInput = {}): Volume {
  return aVolume({ id: name, name, home: homeOn(1, name), ...given });
}

/** `node1` with the copies of such volumes, and that of `data`. */
export function aHolderOf(names: string[], given: NodeInput = {}): Node {
  return aHolder(1, [{}, ...names.map((name) => ({ id: name, name }))], given);
}

/** A node that has looked for the path /srv. */
export function aHostWithPath(
  n: number,
  answer: PathAnswerInput = {},
  given: NodeInput = {},
): Node {
  return aHost(
    n,
    { volumes: { hostPaths: { answers: [{ path: "/srv", kind: "PATH_LOCAL", ...answer }] } } },
    given,
  );
}

/** The part of a node's description that says it has `db:1`, with these VOLUME paths. */
export function imageDeclaring(...volumes: string[]): NodeDescriptionInput {
  return { images: { images: [{ id: "sha256:1", tags: [{ name: "db:1" }], volumes }] } };
}

/** A deploy of the whole stack `shop`. */
export function anEdit(before: Service[], after: Service[]): StackEdit {
  const requested = after.map(specIn);
  return {
    stack: "shop",
    before: before.map(specIn),
    after: requested,
    requested,
    isWholeStack: true,
  };
}

/** A release of `shop` that has succeeded. */
export function aReleaseOf(number: number, service: Service): ReleaseInput {
  return {
    id: `shop/${number}`,
    stack: "shop",
    number,
    state: "RELEASE_DEPLOYED",
    steps: [{ name: service.id, spec: service.spec }],
  };
}
