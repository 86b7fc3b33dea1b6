import { findingName } from "../../../api/syntax/findings.ts";
import { describeStorage, overlapsAny } from "../../../api/syntax/storage-path.ts";
import { lastOfEach } from "../../../base/lists.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import { filesOf } from "../../../manager/common/file-references.ts";
import {
  storageAliasesOf,
  storagesOf,
  taskStorageSpecOf,
} from "../../../model/handover/storages.ts";
import { specName } from "../../../model/object-name.ts";
import { stackOfSpec } from "../../../model/releases.ts";
import type { StoreView } from "../../../store/store-view.ts";
import type { Finding } from "./finding.ts";

/** Storage that a preview can write, or a secret that it can read. */
export interface PreviewUse {
  readonly stack: string;
  /** A storage path, or the name of a secret. */
  readonly name: string;
  /** All storage paths of the same data. Empty for a secret. */
  readonly paths: readonly string[];
}

/** What the previews use, with the `planned` specs applied. Scans all releases, and all services if there are previews. */
export function previewUsesOf(
  view: StoreView,
  planned: ReadonlyMap<string, ServiceSpec | null>,
): PreviewUse[] {
  const previews = new Set([
    ...[...view.all("expiry")].filter(({ lifetimeMs }) => lifetimeMs > 0).map(({ id }) => id),
    ...[...view.all("release")].flatMap(({ stack, origin }) =>
      origin?.inputs?.preview ? stack : [],
    ),
  ]);
  if (previews.size === 0) return [];
  return [...specsOf(view).filter((spec) => !planned.has(specName(spec))), ...planned.values()]
    .flatMap((spec) => (spec && previews.has(stackOfSpec(spec)) ? spec : []))
    .flatMap(usesOf);
}

/** Finds what a preview begins to share with a service that does not expire. */
export function shareFindings(
  view: StoreView,
  before: readonly PreviewUse[],
  after: readonly PreviewUse[],
): Finding[] {
  const keyOf = ({ stack, name, paths }: PreviewUse) => JSON.stringify([stack, name, paths]);
  const known = new Set(before.map(keyOf));
  const added = after.filter((use) => !known.has(keyOf(use)));
  if (added.length === 0) return [];
  const permanent = specsOf(view).filter(
    (spec) => !view.get("expiry", stackOfSpec(spec))?.lifetimeMs,
  );
  const findings = added.flatMap((use) => {
    const other = permanent.find((spec) => stackOfSpec(spec) !== use.stack && shares(spec, use));
    return other ? shareFinding(use, other) : [];
  });
  return lastOfEach(findings, ({ stack, name }) => `${stack} ${name}`);
}

function specsOf(view: StoreView): ServiceSpec[] {
  return [...view.all("service")].flatMap(({ spec, pendingDelete }) =>
    spec && !pendingDelete ? spec : [],
  );
}

function usesOf(spec: ServiceSpec): PreviewUse[] {
  const stack = stackOfSpec(spec);
  return [
    ...storagesOf(taskStorageSpecOf(spec)).map((storage) => ({
      stack,
      name: storage.location,
      paths: storageAliasesOf(storage),
    })),
    ...filesOf(spec.task, "secret").map(([, name]) => ({ stack, name, paths: [] })),
  ];
}

function shares(spec: ServiceSpec, { name, paths }: PreviewUse): boolean {
  if (paths.length === 0) return filesOf(spec.task, "secret").some(([, used]) => used === name);
  return storagesOf(taskStorageSpecOf(spec), spec.task?.container?.mounts).some((storage) =>
    storageAliasesOf(storage).some((path) => {
      // A reader of a parent folder, such as a backup agent with /srv, does not depend on the preview's part of it.
      const depth = path.split("/").length;
      const relevant = paths.filter(
        (written) => !storage.mount.readOnly || written.split("/").length <= depth,
      );
      return overlapsAny(path, relevant);
    }),
  );
}

function shareFinding({ stack, name, paths }: PreviewUse, other: ServiceSpec): Finding {
  const user = stackOfSpec(other) ? `stack ${stackOfSpec(other)}` : `service ${specName(other)}`;
  const isSecret = paths.length === 0;
  return {
    kind: "share",
    name: findingName("share", name),
    stack,
    service: "",
    text: isSecret
      ? `the preview ${stack} can read secret ${name}, which ${user} uses`
      : `the preview ${stack} can write to ${describeStorage(name)}, which ${user} uses`,
    advice: isSecret
      ? "give previews a secret with a test value, under another name"
      : "give the preview a volume of its own, or mount this one read-only",
  };
}
