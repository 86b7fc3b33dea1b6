import { hiddenValue } from "../../api/syntax/diff-values.ts";
import type { ReleaseJson, ReleaseServiceJson } from "../../api/wire/release.ts";
import { redactCompose, type ValueFlags } from "../../cli/output/redact-values.ts";
import type { Column } from "../../cli/text/list.ts";
import { formatAge, parseTime } from "../../client/text/units.ts";
import { compareSpecs, type FieldChange } from "../../project/plan/compare-specs.ts";
import { changesBetween } from "../../project/plan/object-changes.ts";
import { databaseLines } from "../../project/plan/planned-database.ts";
import { changeLine, newServiceLines, noReplacementLine } from "../../project/plan/print-diff.ts";
import { manualChangeText } from "../../project/undo-checks/manual-changes.ts";
import { serviceSummary } from "../deploy/first-deploy.ts";

type NetworkNames = ReadonlyMap<string, string>;

const descriptionLengthMax = 70;
const fileKinds = [
  ["secret", "Secrets"],
  ["config", "Configs"],
] as const;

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

/** Lists what a pending release creates (+), changes (~) and removes (-). `isFull` shows all fields of new services. */
export function changesText(release: ReleaseJson, isFull: boolean): string {
  const names = new Map(release.Networks.map(({ ID, Name }) => [ID, Name]));
  const fileLines = fileKinds.flatMap(([noun, kind]) =>
    release[kind].flatMap(({ Name, Outcome }) => {
      if (Outcome === "unchanged") return [];
      return Outcome === "created" ? `+ ${noun} ${Name}` : `~ ${noun} ${Name} gets other content`;
    }),
  );
  return [
    ...release.Networks.filter(({ IsNew }) => IsNew).map(({ Name }) => `+ network ${Name}`),
    ...release.Networks.filter(({ GetsEncrypted }) => GetsEncrypted).map(
      ({ Name }) => `~ network ${Name} gets encrypted`,
    ),
    ...fileLines,
    ...release.Services.flatMap((service) => [
      ...stepLines(service, names, isFull),
      ...(["keep", "remove"].includes(service.Action)
        ? []
        : databaseLines(service.Database, service.PreviousDatabase)),
    ]),
  ].join("\n");
}

/** The diff between two releases. */
export function releaseDiffText(from: ReleaseJson, to: ReleaseJson): string {
  return changesBetween(from, to)
    .flatMap(({ kind, name, action, fields }) => {
      if (action !== "update") return `${action === "create" ? "+" : "-"} ${kind} ${name}`;
      return [
        `~ ${kind} ${name}`,
        ...(kind === "service" ? fieldLines(fields) : ["    ~ its content"]),
      ];
    })
    .join("\n");
}

/** Says which services have values that the server has hidden, so that their diff may be incomplete. "" if none has. */
export function uncomparedText(from: ReleaseJson, to: ReleaseJson): string {
  const names = to.Services.filter(
    ({ Name, Spec }) =>
      JSON.stringify(Spec ?? null).includes(hiddenValue) &&
      from.Services.some((service) => service.Name === Name && service.Spec),
  ).map(({ Name }) => Name);
  if (from.Number === to.Number || names.length === 0) return "";
  return `the hidden values of ${names.join(", ")} were not compared, and may differ; comparing them needs the right env=${to.Stack}`;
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

function stepLines(service: ReleaseServiceJson, names: NetworkNames, isFull: boolean): string[] {
  const { Name, Action, Spec, PreviousSpec } = service;
  const fields =
    Spec && PreviousSpec ? fieldLines(compareSpecs(PreviousSpec, Spec, (id) => names.get(id))) : [];
  if (service.WasStopped && (Action === "retry" || Action === "update"))
    return [`~ service ${Name} is stopped, and starts`, ...fields];
  switch (Action) {
    case "keep":
      return [];
    case "create":
      if (Spec === undefined) return [`+ service ${Name}`];
      return isFull ? newServiceLines(Spec, (id) => names.get(id)) : serviceSummary(Spec);
    case "remove":
      return [`- service ${Name}`];
    case "retry":
      return [
        `~ service ${Name} ${service.RanOtherSpec ? "last ran as another version" : "has failed"}, and runs again`,
      ];
    case "record":
      // A job gets the new spec without being run.
      return [`~ service ${Name}, which does not run`, ...fields];
    case "update":
      return [`~ service ${Name}`, ...fields, ...(service.KeepsTasks ? [noReplacementLine] : [])];
  }
}

// Shortens image digests for readability, and hides the random IDs of secret and config versions.
function fieldLines(changes: readonly FieldChange[]): string[] {
  return changes.map((change) => {
    const isVersion = /\]\.(Secret|Config)ID$/.test(change.field) && change.before && change.after;
    if (isVersion) return `    ~ ${change.field.replace(/\.\w+$/, "")}: other content`;
    return `    ${changeLine(change).replace(/(@sha256:[0-9a-f]{12})[0-9a-f]{52}/g, "$1…")}`;
  });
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
