import type { CreateReleaseRequest } from "../../../../gen/skep/CreateReleaseRequest.ts";
import type { HandChange } from "../../../../gen/skep/HandChange.ts";
import type { HandEdit } from "../../../../gen/skep/HandEdit.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import { specName } from "../../../../model/object-name.ts";
import { hasSucceeded, releasesOf, stackOfSpec } from "../../../../model/releases.ts";
import { toTimestamp } from "../../../../model/time.ts";
import type { Transaction } from "../../../../store/store-view.ts";
import type { Content } from "./content.ts";

/** The limit per release. Above it, a superseded change is dropped, or else the oldest. */
const changesMax = 50;

/** Records on a stack's newest release that one of its objects was changed manually, outside a deploy. */
export function recordManualChange(
  tx: Transaction,
  kind: "service" | "secret" | "config",
  spec: Parameters<typeof stackOfSpec>[0],
  edit: HandEdit | null | undefined,
  nowMs: number,
): void {
  if (!edit?.fields.length || stackOfSpec(spec) === "") return;
  const name = specName(spec);
  const releases = releasesOf(tx, stackOfSpec(spec));
  const [newest] = releases;
  const containsObject = ({ steps, files }: Release) =>
    [...steps, ...files].some((object) => object.name === name);
  if (newest === undefined || !releases.some(containsObject)) return;
  const change = { ...edit, kind, name, at: toTimestamp(nowMs), isCarried: false };
  tx.update("release", {
    ...newest,
    byHand: trimChanges([...(newest.byHand?.changes ?? []), change]),
  });
}

/** The manual changes that a new release inherits, because it does not overwrite the changed objects. */
export function carriedChanges(
  releases: readonly Release[],
  { keptServices, origin, isRollback, rollbackOptions }: CreateReleaseRequest,
  { files }: Content,
): Pick<Release, "byHand"> {
  // A release from `skep env` (`basedOn` > 0) only changes the given variables in the running specs.
  const { basedOn = 0, changed = [] } = origin?.inputs ?? {};
  const isUntouched = ({ kind, name }: HandChange): boolean => {
    if (basedOn > 0 || rollbackOptions?.retainsChanges) return true;
    // `keptServices` are those that the release leaves unchanged.
    if (kind === "service") return keptServices.includes(name);
    if (isRollback && rollbackOptions?.values !== "restore") return true;
    return !files.some((file) => file.name === name && !file.isKept);
  };
  const isFieldUntouched = (field: string) =>
    !changed.some((name) => field.endsWith(`.Env[${name}]`));
  const changes = manualChangesSinceDeploy(releases)
    .filter(isUntouched)
    .map((change) => ({
      ...change,
      fields: change.fields.filter(isFieldUntouched),
      isCarried: true,
    }))
    .filter(({ fields }) => fields.length > 0);
  return changes.length === 0 ? {} : { byHand: trimChanges(changes) };
}

/** The manual changes that no release has overwritten, oldest first. `releases` are the stack's, newest first. */
export function manualChangesSinceDeploy(releases: readonly Release[]): HandChange[] {
  // The last successful release, and the failed ones after it. The changes that those have carried over are duplicates.
  return releases
    .slice(0, releases.findIndex(hasSucceeded) + 1)
    .toReversed()
    .flatMap(
      ({ byHand }, index) =>
        byHand?.changes.filter(({ isCarried }) => index === 0 || !isCarried) ?? [],
    );
}

function trimChanges(changes: HandChange[]): { changes: HandChange[] } {
  if (changes.length <= changesMax) return { changes };
  const keys = changes.map(({ kind, name, fields }) => [kind, name, ...fields].join());
  const overwritten = keys.findIndex((key, index) => keys.includes(key, index + 1));
  return trimChanges(changes.toSpliced(Math.max(0, overwritten), 1));
}
