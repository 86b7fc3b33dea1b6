import { composeKeyOf, isRedundant, snakeCase } from "../../api/specs/compose-key.ts";
import type { DryRunResponseJson, DryRunServiceJson } from "../../api/wire/dry-run.ts";
import { isUpdatePaused } from "../../api/wire/reasons.ts";
import type { ServiceSpecJson } from "../../api/wire/service.ts";
import { byText } from "../../base/lists.ts";
import { type FieldChange, flatFields } from "./compare-specs.ts";
import type { FileStep, ServiceStep, StackPlan } from "./plan-stack.ts";
import { databaseLines, plannedDatabaseOf } from "./planned-database.ts";

export const noReplacementLine = "    no task is replaced";

/** The text of a field that exists but has no value of its own to print. */
const presenceMarker = "(present)";

/** Lists what a deployment creates (+), changes (~, with all fields) and removes (-). Empty without changes. */
export function diffText(
  plan: StackPlan,
  prune: boolean,
  placement: readonly DryRunServiceJson[] = [],
): string {
  const lines: string[] = [];
  for (const { Name, Driver } of plan.networks) lines.push(`+ network ${Name} (${Driver})`);
  for (const name of plan.toEncrypt ?? []) lines.push(`~ network ${name} gets encrypted`);
  for (const step of plan.secrets) lines.push(...fileLines("secret", step));
  for (const step of plan.configs) lines.push(...fileLines("config", step));
  for (const step of plan.services) {
    const described = serviceLines(step);
    lines.push(...described);
    if (described.length > 0)
      lines.push(
        ...databaseLines(plannedDatabaseOf(step.spec, step.present), step.present?.Database),
      );
    const { Tasks = [], Unplaced = [] } = placement.find(({ Name }) => Name === step.name) ?? {};
    const keepsAllTasks =
      Tasks.length > 0 && Unplaced.length === 0 && Tasks.every(({ Kept }) => Kept);
    if (step.changes.length > 0 && keepsAllTasks) lines.push(noReplacementLine);
  }
  for (const { Spec } of plan.orphans) {
    lines.push(
      prune
        ? `- service ${Spec.Name}`
        : `  service ${Spec.Name} is not in the compose files (--prune removes it)`,
    );
  }
  return lines.join("\n");
}

/** Lists the nodes on which tasks would run, the tasks that no node can run, volumes and warnings. */
export function placementText({ Services }: DryRunResponseJson): string {
  return Services.map(placementOf).join("\n");
}

function fileLines(noun: "secret" | "config", { request, action }: FileStep): string[] {
  const { Name } = request;
  switch (action) {
    case "create":
      return [`+ ${noun} ${Name}`];
    case "labels":
      return [`~ ${noun} ${Name}`, "    ~ labels"];
    case "changed":
      return [`~ ${noun} ${Name} gets a new version`];
    case "check":
    case "keep":
      return [];
  }
}

function serviceLines({ name, spec, present, changes, runsAgain }: ServiceStep): string[] {
  if (present === undefined) return newServiceLines(spec);
  if (runsAgain) return [`~ service ${name} has failed, and runs again`];
  if (changes.length === 0)
    return isUpdatePaused(present) ? [`~ service ${name} has a paused update, which resumes`] : [];
  return [`~ service ${name}`, ...changeLines(changes)];
}

/** The diff lines for a new service, with all of its fields. */
export function newServiceLines(
  spec: ServiceSpecJson,
  networkName?: (id: string) => string | undefined,
): string[] {
  const fields = [...flatFields(spec, networkName)]
    .filter(([field]) => field !== "Name")
    .map(([field, after]) => ({ field, before: undefined, after }));
  return [`+ service ${spec.Name}`, ...changeLines(fields)];
}

/** Lists the settings that are added (+), removed (-) or changed (~), by their compose keys. */
export function changeLines(changes: readonly FieldChange[], indent = "    "): string[] {
  const fields = new Set(changes.map(({ field }) => field));
  const isFileId = (field: string) => /\]\.(Secret|Config)ID$/.test(field);
  // The id of a secret or config matters only if it changes while the name stays.
  const telling = changes.filter(({ field }) =>
    isFileId(field) ? !fields.has(field.replace(/ID$/, "Name")) : !isRedundant(field),
  );
  return (telling.length > 0 ? telling : changes)
    .map((change) => ({ ...change, key: composeKeyOf(change.field) }))
    .sort((a, b) => byText(a.key, b.key))
    .map(({ field, key, before, after }) => {
      if (isFileId(field)) return `~ ${key.replace(/\.content$/, "")}: other content`;
      // A compose file spells the mode ReplicatedJob as replicated-job.
      const [from, to] = [before, after].map((value) =>
        field === "Mode" && value ? snakeCase(value).replace("_", "-") : value,
      );
      if (from === undefined) return `+ ${key}${valueText(to)}`;
      if (to === undefined) return `- ${key}${valueText(from)}`;
      return `~ ${key}: ${from} -> ${to}`;
    })
    .map((line) => indent + line.replace(/(@sha256:[0-9a-f]{12})[0-9a-f]{52}/g, "$1…"));
}

function valueText(value: string | undefined): string {
  return value === presenceMarker ? "" : `: ${value}`;
}

function placementOf(service: DryRunServiceJson): string {
  const { Name, Tasks, Unplaced, Refusal, Warnings, VolumeNotes } = service;
  if (Refusal !== "") return `service ${Name} would be refused: ${Refusal}`;
  const lines = [`service ${Name}`];
  for (const [hostname, tasks] of Map.groupBy(Tasks, ({ Hostname }) => Hostname)) {
    const unchanged = tasks.filter(({ Kept }) => Kept).length;
    const fresh = tasks.length - unchanged;
    const parts = [
      ...(fresh > 0 ? [`${fresh} new task${fresh > 1 ? "s" : ""}`] : []),
      ...(unchanged > 0 ? [`${unchanged} unchanged`] : []),
    ];
    lines.push(`    ${hostname}: ${parts.join(", ")}`);
  }
  for (const { Count, Explanation } of Unplaced) {
    lines.push(`    ! ${Count} task${Count > 1 ? "s" : ""} could not be placed: ${Explanation}`);
  }
  if (lines.length === 1) lines.push("    no tasks");
  for (const note of VolumeNotes) lines.push(`    ${note}`);
  for (const warning of Warnings) lines.push(`    ! ${warning}`);
  return lines.join("\n");
}
