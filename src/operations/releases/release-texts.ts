import { hiddenValue } from "../../api/syntax/diff-values.ts";
import type { ReleaseJson, ReleaseServiceJson } from "../../api/wire/release.ts";
import { compareSpecs } from "../../project/plan/compare-specs.ts";
import { changesBetween, networkNamesOf } from "../../project/plan/object-changes.ts";
import { databaseLines } from "../../project/plan/planned-database.ts";
import { changeLines, newServiceLines, noReplacementLine } from "../../project/plan/print-diff.ts";
import { serviceSummary } from "./service-summary.ts";

type NetworkNames = ReadonlyMap<string, string>;

const fileKinds = [
  ["secret", "Secrets"],
  ["config", "Configs"],
] as const;

/** Lists what a pending release creates (+), changes (~) and removes (-). `isFull` shows all fields of new services. */
export function changesText(release: ReleaseJson, isFull: boolean): string {
  const names = networkNamesOf(release);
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
        ...(kind === "service" ? changeLines(fields) : ["    ~ its content"]),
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

function stepLines(service: ReleaseServiceJson, names: NetworkNames, isFull: boolean): string[] {
  const { Name, Action, Spec, PreviousSpec } = service;
  const fields =
    Spec && PreviousSpec
      ? changeLines(compareSpecs(PreviousSpec, Spec, (id) => names.get(id)))
      : [];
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
