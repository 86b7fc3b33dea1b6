import { isDeepStrictEqual } from "node:util";
import { programOf } from "../../../../api/syntax/image-program.ts";
import { overlapsAny } from "../../../../api/syntax/storage-path.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import {
  type Storage,
  storagesOf,
  taskStorageSpecOf,
} from "../../../../model/handover/storages.ts";
import { overlapsOnNodes } from "../../../../model/host-paths/locations.ts";
import { targetOf } from "../../../../model/mounts/managed-paths.ts";
import { volumePolicyOf } from "../../../../model/mounts/volume-policy.ts";
import { specName } from "../../../../model/object-name.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/** A requested change to services, with the specs of the whole stack before and after it. */
export interface StackEdit {
  /** Empty for a service outside of stacks. */
  readonly stack: string;
  readonly before: readonly ServiceSpec[];
  readonly after: readonly ServiceSpec[];
  /** The specs in `after` that are part of the request. */
  readonly requested: readonly ServiceSpec[];
  /** Whether the request covers the whole stack. If not, a follow-up request may change other services. */
  readonly isWholeStack: boolean;
}

/** What a client asks for. `removed` names the services that go away. */
export interface EditRequest extends Omit<StackEdit, "before" | "after"> {
  readonly removed?: readonly string[];
}

/** A volume or host path, together with the service that writes to it. */
export interface StorageUse extends Storage {
  readonly spec: ServiceSpec;
}

/** Completes a request with the other services of its stack. `view` must not contain the new specs yet. */
export function stackEditOf(view: StoreView, { removed = [], ...request }: EditRequest): StackEdit {
  const { stack, requested } = request;
  const replaced = new Set([...requested.map(specName), ...removed]);
  const before = activeSpecsOf(view).filter(
    (spec) => replaced.has(specName(spec)) || (stack !== "" && stackOfSpec(spec) === stack),
  );
  const after = [...requested, ...before.filter((spec) => !replaced.has(specName(spec)))];
  return { ...request, before, after };
}

/** Excludes services that are being deleted, or are held back because another service writes to their data. */
export function activeSpecsOf(view: StoreView): ServiceSpec[] {
  return [...view.all("service")].flatMap(({ pendingDelete, handover, spec }) =>
    pendingDelete || handover?.heldBackBy ? [] : (spec ?? []),
  );
}

/** The storage that the services write to, excluding caches. */
export function storageUsesOf(specs: readonly ServiceSpec[]): StorageUse[] {
  return specs.flatMap((spec) =>
    storagesOf(taskStorageSpecOf(spec))
      .filter(({ mount }) => volumePolicyOf(mount.volume?.labels ?? {}) !== "cache")
      .map((storage) => ({ ...storage, spec })),
  );
}

/** Whether two services run the same program, judging by the image name, and mount their data at the same path. */
export function runSameProgram(a: StorageUse, b: StorageUse): boolean {
  const program = ({ spec }: StorageUse) =>
    programOf(spec.task?.container?.image ?? "", stackOfSpec(spec));
  return targetOf(a.mount) === targetOf(b.mount) && program(a) === program(b);
}

/** Like `runSameProgram`, but the command and arguments must match too. */
export function runSameCommand(a: StorageUse, b: StorageUse): boolean {
  const command = ({ spec }: StorageUse) => [
    spec.task?.container?.command,
    spec.task?.container?.args,
  ];
  return runSameProgram(a, b) && isDeepStrictEqual(command(a), command(b));
}

/** The service name without the stack prefix. */
export function shortNameOf(spec: ServiceSpec): string {
  const [name, prefix] = [specName(spec), `${stackOfSpec(spec)}_`];
  return name.startsWith(prefix) ? name.slice(prefix.length) : name;
}

/** The storage that the requested services did not write to before. */
export function addedStorageUses({ before, requested }: StackEdit): StorageUse[] {
  const existing = storageUsesOf(before);
  return storageUsesOf(requested).filter(
    (use) =>
      !existing.some(
        (old) => specName(old.spec) === specName(use.spec) && storagesOverlap([], use, old),
      ),
  );
}

/** Whether two mounts have files in common, by their specs or by what the nodes have reported. */
export function storagesOverlap(nodes: Iterable<Node>, a: Storage, b: Storage): boolean {
  return overlapsAny(a.path, [b.path]) || overlapsOnNodes(nodes, a.location, [b.location]);
}
