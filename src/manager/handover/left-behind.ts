import { isDeepStrictEqual } from "node:util";
import { programOf } from "../../api/syntax/image-program.ts";
import { marksIn } from "../../api/syntax/project-files/marks.ts";
import { describeStorage, overlapsAny, storagePathOf } from "../../api/syntax/storage-path.ts";
import type { ReleaseStep } from "../../gen/skep/ReleaseStep.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import { hasFilesAt } from "../../model/host-paths/binds.ts";
import { targetOf } from "../../model/kept/paths.ts";
import type { DataRecord } from "../../model/kept/records.ts";
import { dataOwnerNamed, isStored, recordedSlotsOf, recordsOf } from "../../model/kept/records.ts";
import { allNodesCopy } from "../../model/kept/shared-copies.ts";
import { hasSucceeded, releasesOf } from "../../model/releases.ts";
import { allows } from "../../model/volumes/allowed-nodes.ts";
import { copiesOn } from "../../model/volumes/copies.ts";
import type { StoreView } from "../../store/store-view.ts";
import type { Use } from "./edit.ts";
import { type Edit, nameOf, usesOf } from "./edit.ts";

/** What an edit does to the data of one path. */
export interface DataChange {
  readonly text: string;
  /** Whether the next task may not find that data. */
  readonly isLeft: boolean;
}

/** One slot of a service before and after an edit. */
interface Pair {
  readonly old: Service;
  readonly spec: ServiceSpec;
  readonly before: readonly DataRecord[];
  readonly after: readonly DataRecord[];
}

/** Pure: compares the records of all paths before and after an edit, and says how to get back what is left behind. */
export function dataChangesOf(view: StoreView, edit: Edit): DataChange[] {
  const pairs = edit.requested.flatMap((spec) => pairsOf(view, edit, spec));
  return pairs.flatMap((pair) =>
    pair.before.flatMap((record) => changeOf(view, edit, pairs, pair, record)),
  );
}

function changeOf(
  view: StoreView,
  edit: Edit,
  pairs: readonly Pair[],
  pair: Pair,
  record: DataRecord,
): DataChange | [] {
  const { old, spec, after } = pair;
  const { path, folder } = record;
  const next = after.find((one) => one.path === path);
  const source = record.copyFrom?.name ?? record.source;
  const host = (folder ?? view.get("volume", source.split("/")[0] ?? "")?.home)?.hostname;
  const left = (what: string) => ({
    text: `service ${nameOf(spec)} ${what} the data is left behind in ${source}${host ? ` on node ${host}` : ""}; ${wayBack(view, edit, old, record)}`,
    isLeft: true,
  });
  if (next?.source === record.source && next.copyFrom?.name === record.copyFrom?.name) {
    const mayRun = (one: ServiceSpec | null) =>
      allows(one?.task, view.get("node", folder?.nodeId ?? ""));
    return mayRun(old.spec) && !mayRun(spec)
      ? left(`may no longer run where it has written ${path}: unless you have copied it,`)
      : [];
  }
  if (next?.copyFrom?.name === source) {
    const what = `has data in ${path}, which is copied into its new mount there`;
    const isShared = pairs.some(
      (one) =>
        one !== pair &&
        one.after.some(
          (other) => other.source === next.source && (other.copyFrom || one.spec === spec),
        ),
    );
    if (isShared || !allNodesCopy(view) || mayHaveFiles(view, edit, next))
      return left(`${what}; but if that has files by then,`);
    return { text: `service ${nameOf(spec)} ${what}`, isLeft: false };
  }
  if (next)
    return left(
      `gets ${describeStorage(next.source)} at ${path} instead of ${describeStorage(source)}:`,
    );
  const stillHas = spec.task?.container?.mounts.some(
    (one) =>
      storagePathOf(one.type, one.source, one.volume?.subpath) === source &&
      (targetOf(one) === path || !pair.before.some((other) => other.path === targetOf(one))),
  );
  return stillHas ? [] : left(`no longer has ${describeStorage(source)} at ${path}:`);
}

function pairsOf(view: StoreView, edit: Edit, spec: ServiceSpec): Pair[] {
  const own = dataOwnerNamed(view, nameOf(spec));
  const old = own ?? renamedService(view, edit, spec);
  if (old === undefined || isDeepStrictEqual(old.spec, spec)) return [];
  const next = { id: "", ...own, spec };
  return [...new Set([old, next].flatMap((one) => recordedSlotsOf(view, one)))].map((slot) => ({
    ...{ old, spec, after: recordsOf(view, next, slot) },
    before: recordsOf(view, old, slot).filter((record) => old.id !== "" || isStored(view, record)),
  }));
}

// A service that the edit removes, and that has run the same program or has had a mount at the same path.
function renamedService(
  view: StoreView,
  { stack, before, after }: Edit,
  spec: ServiceSpec,
): Service | undefined {
  const traitsOf = (one: ServiceSpec) => [
    programOf(one.task?.container?.image ?? "", stack),
    ...usesOf([one]).map(({ mount }) => targetOf(mount)),
  ];
  const gone = before.filter((one) => !after.some((other) => nameOf(other) === nameOf(one)));
  const alike = gone.find((one) => traitsOf(one).some((trait) => traitsOf(spec).includes(trait)));
  return alike && view.byName("service", nameOf(alike));
}

function mayHaveFiles(view: StoreView, { before, after }: Edit, { source }: DataRecord): boolean {
  const [name = ""] = source.split("/");
  const isFilled = [...view.all("node")].some((node) =>
    name === "" ? hasFilesAt(node, source) : copiesOn(node, name).some(({ isEmpty }) => !isEmpty),
  );
  const isNear = ({ path }: Use) => overlapsAny(path, [source]);
  const bringsFiles = ({ path, mount }: Use) =>
    path.startsWith(`${source}/`) ||
    (marksIn(mount.volume?.labels).kind ?? "volume") !== "volume" ||
    Boolean(mount.volume?.driverOptions["device"]) ||
    !["", "local"].includes(mount.volume?.driver ?? "");
  return isFilled || usesOf(before).some(isNear) || usesOf(after).filter(isNear).some(bringsFiles);
}

function wayBack(
  view: StoreView,
  { stack, isWhole }: Edit,
  old: Service,
  record: DataRecord,
): string {
  const hasIt = ({ name, spec }: ReleaseStep) =>
    name === nameOf(old.spec) &&
    recordsOf(view, { ...old, spec }, record.slot).some(
      ({ path, source }) => path === record.path && source === record.source,
    );
  if (!isWhole && old.id !== "")
    return `\`skep service rollback ${nameOf(old.spec)}\` returns to it`;
  const release = releasesOf(view, stack).find((one) => hasSucceeded(one) && one.steps.some(hasIt));
  const way = release
    ? `\`skep stack rollback ${stack} --to ${release.number}\` returns to it`
    : "to keep using it, mount it as before";
  return record.source.includes("/")
    ? way
    : `${way}, or mount a volume with \`name: ${record.source}\` there`;
}
