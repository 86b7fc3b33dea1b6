import { summaryKeysOf, withNetworkName } from "../../api/specs/compose-key.ts";
import type { ManualChangeJson, ReleaseJson } from "../../api/wire/release.ts";
import { compareSpecs } from "../plan/compare-specs.ts";
import { abbreviateNames, type Finding } from "./finding.ts";

/**
 * The manual changes, such as `service update`, since the last successful release (deploy), oldest first. A change that
 * is carried over into later releases is listed once. `releases` are sorted newest first.
 */
export function manualChangesSinceDeploy(releases: readonly ReleaseJson[]): ManualChangeJson[] {
  const currentIndex = releases.findIndex(({ State }) => State === "deployed");
  return releases
    .slice(0, currentIndex + 1)
    .toReversed()
    .flatMap(({ ByHand = [] }, index) =>
      ByHand.filter(({ IsCarried }) => index === 0 || !IsCarried),
    );
}

/** The changes that the `planned` release would revert. Each field is attributed to its most recent change. */
export function undoneChanges(
  changes: readonly ManualChangeJson[],
  planned: ReleaseJson,
): ManualChangeJson[] {
  return changes.flatMap((change, index) => {
    const later = changes
      .slice(index + 1)
      .filter(({ Kind, Name }) => Kind === change.Kind && Name === change.Name);
    const touched = touchedFields(change, planned);
    const Fields = change.Fields.filter(
      (field) =>
        touched.includes(field) && !later.some((candidate) => candidate.Fields.includes(field)),
    );
    return Fields.length === 0 ? [] : { ...change, Fields };
  });
}

/** A finding for each of the `undoneChanges`. */
export function manualChangeFindings(
  changes: readonly ManualChangeJson[],
  planned: ReleaseJson,
): Finding[] {
  return undoneChanges(changes, planned).map((change) => ({
    kind: "by-hand",
    text: undoneText(change),
  }));
}

export function undoneText(change: ManualChangeJson): string {
  const when = change.At.replace(/T(\d\d:\d\d).*/, " $1 UTC");
  return `undoes what ${change.User} changed by hand on ${when}: ${manualChangeText(change)}`;
}

/** Describes a manual change, such as "service shop_web: environment.SIGNUPS". */
export function manualChangeText(change: ManualChangeJson): string {
  const { Kind, Name, Fields, NetworkNames = {} } = change;
  const names = summaryKeysOf(Fields.map((field) => withNetworkName(field, NetworkNames)));
  return `${Kind} ${Name}: ${abbreviateNames(names, 20)}`;
}

function touchedFields({ Kind, Name }: ManualChangeJson, planned: ReleaseJson): string[] {
  if (Kind !== "service") {
    const file = planned[Kind === "secret" ? "Secrets" : "Configs"].find(
      (candidate) => candidate.Name === Name,
    );
    return file?.Outcome === "changed" ? ["content"] : [];
  }
  const { Action, Spec, PreviousSpec } =
    planned.Services.find((service) => service.Name === Name) ?? {};
  // A manual removal is recorded as the field "removed". Creating the service again reverts it.
  if (Action === "create") return ["removed"];
  if (!Spec || !PreviousSpec) return [];
  return compareSpecs(PreviousSpec, Spec, () => undefined).map(({ field }) => field);
}
