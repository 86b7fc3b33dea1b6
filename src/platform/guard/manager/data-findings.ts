import { findingName } from "../../../api/syntax/findings.ts";
import { stackLabel } from "../../../api/syntax/stack-label.ts";
import { describeStorage, isWithin, overlapsAny } from "../../../api/syntax/storage-path.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import { databaseOf, lacksImageTraits } from "../../../model/database.ts";
import { taskStorageSpecOf } from "../../../model/handover/storages.ts";
import { dataOwnerNamed } from "../../../model/managed/records.ts";
import {
  managedSlotOf,
  namesManagedVolume,
  targetOf,
} from "../../../model/mounts/managed-paths.ts";
import { volumePolicyOf } from "../../../model/mounts/volume-policy.ts";
import { specName } from "../../../model/object-name.ts";
import { stackOfSpec } from "../../../model/releases.ts";
import { nodesWithoutInventory } from "../../../model/volumes/home-state.ts";
import type { StoreView } from "../../../store/store-view.ts";
import {
  contentsOf,
  isEmptyVolume,
  volumeExists,
  volumeNameOf,
} from "../../storage/manager/handover/contents.ts";
import { isAnonymous } from "../../storage/manager/handover/data-paths.ts";
import {
  type EditRequest,
  type StackEdit,
  shortNameOf,
  stackEditOf,
} from "../../storage/manager/handover/edit.ts";
import { type DataLoss, provenLossesOf } from "../../storage/manager/handover/proven-losses.ts";
import { namedMountsOf, storageOf } from "../../storage/manager/volumes/changed-drivers.ts";
import type { DuplicateVolume } from "../../storage/manager/volumes/spec-warnings.ts";
import { missedMountOf } from "../../storage/model/missed-mount.ts";
import type { Finding } from "./finding.ts";
import { outdatedVolumes, unadoptedVolumes } from "./passed-over-data.ts";

type Harm = Pick<Finding, "text" | "advice">;

/**
 * Finds the services that a write would put on empty or other data. `view` must not contain the new specs yet.
 * `duplicates` are those that a trial of the write has shown.
 */
export function dataFindings(
  view: StoreView,
  request: Omit<EditRequest, "stack">,
  duplicates: readonly DuplicateVolume[] = [],
): Finding[] {
  return [...Map.groupBy(request.requested, stackOfSpec)].flatMap(([stack, requested]) => {
    const edit = stackEditOf(view, { ...request, stack, requested });
    return requested.flatMap((spec): Finding | [] => {
      const losses = provenLossesOf(view, edit, spec);
      const harms = [
        ...losses.map((loss) => describeLoss(view, edit, spec, loss)),
        ...(losses.length === 0 ? missedMounts(view, spec) : []),
        ...(losses.length === 0 ? outdatedVolumes(view, spec) : []),
        ...unadoptedVolumes(view, spec),
        ...(edit.isWholeStack ? missingExternals(view, edit, spec) : []),
        ...duplicates.flatMap((duplicate) =>
          duplicate.service === specName(spec) ? describeDuplicate(view, duplicate) : [],
        ),
      ];
      if (harms.length === 0) return [];
      const harmed =
        losses.find(({ old }) => old.id !== "")?.old ?? view.byName("service", specName(spec));
      const texts = [...new Set(harms.map(({ text }) => text))];
      return {
        kind: "data",
        name: findingName("data", shortNameOf(spec)),
        stack,
        service: specName(harmed?.spec),
        text: `service ${specName(spec)} ${texts.join(", and ")}`,
        advice: [...new Set(harms.map(({ advice }) => advice))].join("; "),
      };
    });
  });
}

function describeLoss(
  view: StoreView,
  { stack }: StackEdit,
  spec: ServiceSpec,
  { old, lost, path, next, leavesNode }: DataLoss,
): Harm {
  const data = describeStorage(lost.source);
  const host = lost.folder?.hostname;
  if (leavesNode)
    return {
      text: `would leave node ${host}, which has its data in ${data}`,
      advice: `to keep the data, copy the folder to the new node first, or use the constraint node.hostname==${host}`,
    };
  if (next && next.source !== lost.source && overlapsAny(next.source, [lost.source]))
    return {
      text: `would look for its data in ${path}, which is not where ${data} has it`,
      advice: "to keep the data, leave the data directory and its mount as they were",
    };
  const [before, after] = [old.spec, spec].map((version) => version?.task?.container);
  const keepsMount = after?.mounts.some(
    (mount) => mount.source === lost.source && targetOf(mount) === lost.path,
  );
  if (keepsMount && path !== lost.path && before?.image !== after?.image)
    return {
      text: `would look for its data in ${path}, but that is in ${data} at ${lost.path}`,
      advice: "to keep the data, keep the earlier image until you have migrated it",
    };
  const found =
    next && `${isEmptyVolume(view, next) ? "the empty " : ""}${describeStorage(next.source)}`;
  const isRenamed = specName(old.spec) !== specName(spec);
  const owner = isRenamed ? `the data of service ${specName(old.spec)}` : "its data";
  const text = `would have ${found ?? "no volume"} at ${path}, but ${owner} is in ${data}`;
  const isWholeVolume = lost.source === volumeNameOf(lost.source);
  const isPlain = (lost.location ?? lost.source) === lost.source;
  if (stack === "" || !isWholeVolume || !isPlain)
    return { text, advice: `to keep the data, mount ${data} at ${lost.path} as before` };
  const oldName = isRenamed && isAnonymous(old.spec, lost) ? "keep the service's name, or " : "";
  return {
    text,
    advice: `to keep the data, ${oldName}mount a volume with \`name: ${lost.source}\` at ${lost.path}`,
  };
}

function describeDuplicate(view: StoreView, { name, id }: DuplicateVolume): Harm[] {
  const host = view.get("volume", name)?.home?.hostname;
  if (host === undefined || contentsOf(view, { source: name }) !== "files") return [];
  const text = `would get the separate volume ${id}, because its constraints exclude node ${host}, which has volume ${name}`;
  return [{ text, advice: `to share the data, allow the service to run on node ${host}` }];
}

// In a stack, a mount of a volume that the compose file declares has the stack's label, and an external one has none.
function missingExternals(view: StoreView, { after }: StackEdit, spec: ServiceSpec): Harm[] {
  const managedSlot = managedSlotOf({ ...taskStorageSpecOf(spec), slot: 1 });
  // A node that does not report its volumes might have it.
  if (stackOfSpec(spec) === "" || nodesWithoutInventory(view.all("node")).length > 0) return [];
  const declared = after.flatMap(namedMountsOf).filter(({ volume }) => volume?.labels[stackLabel]);
  const mounted = namedMountsOf(view.byName("service", specName(spec))?.spec ?? null);
  const known = [...declared, ...mounted].map(({ source }) => source);
  return (
    namedMountsOf(spec)
      .filter(
        (mount) =>
          storageOf(mount).isPlain && !(managedSlot && namesManagedVolume(managedSlot, mount)),
      )
      .filter(({ volume }) => volumePolicyOf(volume?.labels ?? {}) !== "cache")
      // Each task expands a template for itself.
      .filter(
        ({ source }) =>
          !source.includes("{{") && !known.includes(source) && !volumeExists(view, source),
      )
      .map(({ source }) => ({
        text: `would get an empty volume for the external volume ${source}, which no node has`,
        advice: `correct the name, or create the volume with \`skep volume create ${source}\``,
      }))
  );
}

// A service that already runs like this has its data in an anonymous volume, and keeps it there.
function missedMounts(view: StoreView, spec: ServiceSpec): Harm[] {
  const mount = missedMountOf(spec);
  if (mount === undefined) return [];
  const { directory, image } = databaseOf(spec);
  const before = dataOwnerNamed(view, specName(spec))?.spec ?? null;
  const hadMount = before?.task?.container?.mounts.some(
    ({ source, target }) => source === mount.source && target === mount.target,
  );
  if (hadMount && (missedMountOf(before) || lacksImageTraits(before ?? spec))) return [];
  const target = image?.traits?.volumes.find((path) => isWithin(directory, path)) ?? directory;
  const storage = describeStorage(mount.source);
  return [
    {
      text: `stores its data in ${directory}, and so not in ${storage} at ${mount.target}`,
      advice: `to store the data there, mount it at ${target}`,
    },
  ];
}
