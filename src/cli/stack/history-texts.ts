import type { ReleaseJson } from "../../api/wire/release.ts";
import { formatAge, parseTime } from "../../client/text/units.ts";
import { manualChangeText } from "../../project/undo-checks/manual-changes.ts";
import { redactCompose, type ValueFlags } from "../output/redact-values.ts";
import type { Column } from "../text/list.ts";

const descriptionLengthMax = 70;

export const historyColumns: readonly Column[] = [
  ["RELEASE", "Number"],
  ["STATE", "State"],
  ["CREATED", "Created"],
  ["BY", "User"],
  ["COMMIT", "Commit"],
  ["DESCRIPTION", "Description"],
  ["CREATED AT", "CreatedAt", "hidden"],
];

/** The rows of `stack history`, newest first: one per release and one per manual change. */
export function historyRows(
  releases: readonly ReleaseJson[],
  isServing: boolean,
  nowMs: number,
): string[][] {
  const currentRelease = releases.find(({ State }) => State === "deployed");
  return releases.flatMap((release) => {
    const { State, CreatedAt = "", User, GitCommit } = release;
    // Drop the task ID from a failure message, to save space.
    const text = descriptionOf(release).replace(/ task [0-9a-z]{25}:/, "");
    const manualRows = manualChangesAfter(release).map((change) => [
      "",
      "by hand",
      formatAge(nowMs - parseTime(change.At)),
      change.User,
      "",
      manualChangeText(change),
      change.At,
    ]);
    const servingState = isServing ? "serving" : "not serving";
    const row = [
      String(release.Number),
      release === currentRelease ? servingState : State,
      formatAge(nowMs - parseTime(CreatedAt)),
      User,
      GitCommit.replace(/^([0-9a-f]{8})[0-9a-f]*/, "$1"), // Shorten the hash, but keep any suffix.
      text.length > descriptionLengthMax ? `${text.slice(0, descriptionLengthMax - 1)}…` : text,
      CreatedAt,
    ];
    return [...manualRows.toReversed(), row];
  });
}

/** The detail view of one release. */
export function releaseDetailsText(release: ReleaseJson, flags: ValueFlags): string {
  const { Stack, State, User, CreatedAt, EndedAt, GitCommit, Files, Failure, Compose } = release;
  const fields = {
    Release: `${release.Number} of stack ${Stack}`,
    State,
    By: User,
    Created: CreatedAt,
    Ended: EndedAt,
    Commit: GitCommit,
    Files: Files.join(", "),
    [Failure ? "Failure" : "Changes"]: descriptionOf(release),
  };
  const section = (title: string, text = "") =>
    text === "" ? [] : ["", `${title}:`, text.replace(/^/gm, "  ")];
  const images = release.Services.filter(({ Image }) => Image).map(
    ({ Name, Image }) => `${Name}: ${Image}`,
  );
  return [
    ...Object.entries(fields).flatMap(([name, value]) => {
      const label = `${name}:`.padEnd(9);
      return value ? `${label}${value}` : [];
    }),
    ...section("Last log lines", Failure?.Log),
    ...section("Changed since", manualChangeLines(release).join("\n")),
    ...section("Images", images.join("\n")),
    ...section("Compose file", redactCompose(Compose ?? "", flags)),
  ].join("\n");
}

/** Lists the manual changes made after a release, with their authors. */
export function manualChangeLines(release: ReleaseJson): string[] {
  return manualChangesAfter(release).map(
    (change) =>
      `by hand after release ${release.Number}, by ${change.User}: ${manualChangeText(change)}`,
  );
}

/** Excludes changes that were only carried over from an earlier release. */
function manualChangesAfter({ ByHand = [] }: ReleaseJson) {
  return ByHand.filter(({ IsCarried }) => !IsCarried);
}

function descriptionOf({
  Failure,
  RollbackTo,
  ChangedVariables,
  Services,
  Stack,
}: ReleaseJson): string {
  if (Failure !== undefined) return Failure.Message;
  if (RollbackTo !== undefined) return `rollback to ${RollbackTo}`;
  if (ChangedVariables !== undefined) return `variables: ${ChangedVariables.join(", ")}`;
  const signs = { create: "+", remove: "-", update: "", retry: "", record: "" };
  const changed = Services.flatMap(({ Name, Action }) =>
    Action === "keep" ? [] : signs[Action] + Name.replace(`${Stack}_`, ""),
  );
  return changed.join(", ") || "no service changed";
}
