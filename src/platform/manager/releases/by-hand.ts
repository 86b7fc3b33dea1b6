import type { CreateReleaseRequest } from "../../../gen/skep/CreateReleaseRequest.ts";
import type { HandChange } from "../../../gen/skep/HandChange.ts";
import type { HandEdit } from "../../../gen/skep/HandEdit.ts";
import type { Release } from "../../../gen/skep/Release.ts";
import { hasSucceeded, releasesOf, stackOfSpec } from "../../../model/releases.ts";
import { toTimestamp } from "../../../model/time.ts";
import type { Transaction } from "../../../store/store-view.ts";
import type { Content } from "./content.ts";

/** Of one release. Beyond it, a change goes that a later one has overwritten, or else the oldest. */
const changesMax = 50;

/** Notes on the newest release of a stack that somebody has changed one of its objects without a deploy. */
export function noteByHand(
  tx: Transaction,
  kind: "service" | "secret" | "config",
  spec: Parameters<typeof stackOfSpec>[0],
  edit: HandEdit | null | undefined,
  nowMs: number,
): void {
  if (!edit?.fields.length || stackOfSpec(spec) === "") return;
  const name = spec?.annotations?.name ?? "";
  const releases = releasesOf(tx, stackOfSpec(spec));
  const [newest] = releases;
  const hasIt = ({ steps, files }: Release) =>
    [...steps, ...files].some((one) => one.name === name);
  if (newest === undefined || !releases.some(hasIt)) return;
  const change = { ...edit, kind, name, at: toTimestamp(nowMs), isCarried: false };
  tx.update("release", { ...newest, byHand: bounded([...(newest.byHand?.changes ?? []), change]) });
}

/** Pure: what a new release takes over of the changes by hand: those of the objects that it leaves as they run. */
export function carriedChanges(
  releases: readonly Release[],
  { keptServices, origin, rollbackOptions }: CreateReleaseRequest,
  { files }: Content,
): Pick<Release, "byHand"> {
  // `skep env` changes only its variables in the specs that run.
  const { basedOn = 0, changed = [] } = origin?.inputs ?? {};
  const isLeft = ({ kind, name }: HandChange) =>
    basedOn > 0 ||
    rollbackOptions?.retainsChanges ||
    (kind === "secret" && rollbackOptions?.retainedSecrets.includes(name)) ||
    (kind === "service" ? keptServices.includes(name) : !files.some((file) => file.name === name));
  const stays = (field: string) => !changed.some((name) => field.endsWith(`.Env[${name}]`));
  const changes = releases
    .slice(0, releases.findIndex(hasSucceeded) + 1)
    .toReversed()
    .flatMap(
      ({ byHand }, at) => byHand?.changes.filter(({ isCarried }) => at === 0 || !isCarried) ?? [],
    )
    .filter(isLeft)
    .map((change) => ({ ...change, fields: change.fields.filter(stays), isCarried: true }))
    .filter(({ fields }) => fields.length > 0);
  return changes.length === 0 ? {} : { byHand: bounded(changes) };
}

function bounded(changes: HandChange[]): { changes: HandChange[] } {
  if (changes.length <= changesMax) return { changes };
  const keys = changes.map(({ kind, name, fields }) => [kind, name, ...fields].join());
  const overwritten = keys.findIndex((key, at) => keys.includes(key, at + 1));
  return bounded(changes.toSpliced(Math.max(0, overwritten), 1));
}
