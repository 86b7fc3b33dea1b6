import { isDeepStrictEqual } from "node:util";
import { checkEnvTexts, checkVariables } from "../../api/syntax/variables/limits.ts";
import type { ReleaseJson } from "../../api/wire/release.ts";
import type { InputsJson, StackValuesJson, VariableChangeJson } from "../../api/wire/variables.ts";
import { clientName } from "../../client/connection/client-name.ts";
import {
  differingNames,
  finalizeInputs,
  noInputs,
  storeChange,
} from "../../project/variables/changed-inputs.ts";
import { applyCommand, type EnvCommand } from "../../project/variables/edit-stored.ts";
import { releasedServices } from "../../project/variables/recorded/input-groups.ts";
import {
  removedNames,
  secretValues,
  storedEntries,
  storedNames,
} from "../../project/variables/stored-files.ts";
import { planValues } from "../plan/plan-values.ts";
import { awaitSubmitted } from "../releases/await-submitted.ts";
import type { ReleaseSession } from "../releases/events.ts";
import { type ReleaseOptions, submitRelease } from "../releases/submit.ts";
import { notice, warning } from "../session.ts";
import { listServicesWithStatus } from "../stacks/stack-state.ts";
import { doneText, editNotes, heldJobNotes, planNotes } from "./change-texts.ts";

export interface ChangeOptions extends ReleaseOptions {
  /** False only stores the change, for the next deploy. */
  readonly deploy: boolean;
}

export interface ChangeOutcome {
  /** Whether the stored variables differ afterwards. */
  readonly changesStore: boolean;
}

/** A stack with its stored variables and releases. */
export interface EnvTarget {
  readonly stack: string;
  readonly values: StackValuesJson;
  readonly releases: readonly ReleaseJson[];
}

/**
 * Applies a variable change through a new release. If none can be created, only stores the variables and explains why.
 */
export async function applyChange(
  session: ReleaseSession,
  target: EnvTarget,
  command: EnvCommand,
  options: ChangeOptions,
): Promise<ChangeOutcome> {
  const { stack, values } = target;
  const { from, to, edit, next, change, changesStore } = planEdit(target, command);
  // Values that appear in these texts are public anyway, and need no redaction.
  const publicTexts = [
    stack,
    ...from.Files.flatMap(({ Kind, Text }) => (Kind === "compose" ? Text : [])),
  ];
  session.hide?.([...values.Hidden, ...secretValues(next, publicTexts)]);
  const services = await listServicesWithStatus(session, stack);
  const plan =
    options.deploy && services.length > 0
      ? await planValues(
          session,
          stack,
          { from, edit },
          releasedServices(target.releases, services),
        )
      : undefined;
  const emitNotes = () => {
    for (const text of editNotes(stack, command, next, { from, to })) session.emit(warning(text));
  };
  const doneMessage =
    command.kind === "unset" && !changesStore && differingNames(from, to).length === 0
      ? `Stack ${stack} has ${command.names.join(", ")} unset already.`
      : doneText(stack, command, options.dryRun ?? false);
  if (plan === undefined || "blocker" in plan) {
    if (!options.dryRun)
      await session.client.variables.change(stack, { ...change, Client: clientName() });
    session.emit(notice(`${doneMessage} The next \`skep deploy\` applies that.`));
    if (plan)
      session.emit(
        warning(
          `no release ${options.dryRun ? "would be" : "was"} made, because ${plan.blocker}; run \`skep deploy\` in the project's folder`,
        ),
      );
    emitNotes();
    session.emit({ kind: "submitted", release: undefined });
  } else {
    for (const text of [...plan.warnings, ...planNotes(plan)]) session.emit(warning(text));
    emitNotes();
    const untouched = services
      .map(({ Spec }) => Spec.Name)
      .filter((name) => !plan.content.Services.some(({ Spec }) => Spec.Name === name));
    const Changed = [...new Set([...to.Changed, ...Object.keys(change.Set), ...change.Unset])];
    const request = {
      ...plan.content,
      Inputs: { ...plan.inputs, Changed, NextImports: change.Imports },
      Untouched: untouched,
      Prune: "none" as const,
      Revision: values.Revision,
    };
    const created = await submitRelease(session, stack, request, options);
    if (created.Unchanged) {
      session.emit(notice(`${doneMessage} No service changes.`));
      session.emit({ kind: "submitted", release: undefined });
    } else {
      const ofNames = to.Changed.length > 0 ? ` of ${to.Changed.join(", ")}` : "";
      const pendingMessage = `The change${ofNames} is stored if release ${created.Release.Number} succeeds.`;
      session.emit(notice(options.dryRun ? doneMessage : pendingMessage));
      for (const text of heldJobNotes(created.Release)) session.emit(warning(text));
      await awaitSubmitted(session, created, options, { untouched });
    }
  }
  return { changesStore };
}

// Computes the command's effect. `from` and `to` are the current release's inputs (files and variables) before and
// after, `next` is the new stored state, and `change` is the request that stores it. Throws if a size limit is
// exceeded.
function planEdit({ stack, values }: EnvTarget, command: EnvCommand) {
  const { Stored, Imports, Inputs: from = noInputs, Release, Revision } = values;
  const edited = applyCommand(values, command, from.Files);
  const next = command.kind === "clear" ? { ...edited, Sources: [] } : edited;
  checkVariables(Object.fromEntries(storedEntries(next)));
  checkEnvTexts(next.Imports.Files.map(({ Path, Text }) => Path + Text));
  const requestedNames = namesOf(command, values);
  const editInputs = (recorded: InputsJson): InputsJson => {
    const inputs = applyCommand(recorded, command, recorded.Files);
    // An import applies only the values that it changes, so that manual overrides of the others survive.
    const Changed =
      command.kind === "import"
        ? differingNames(recorded, inputs).filter((name) => requestedNames.includes(name))
        : requestedNames;
    return {
      ...finalizeInputs(stack, inputs, Changed),
      Imports: inputs.Imports,
      Changed,
      BasedOn: Release,
    };
  };
  const change: VariableChangeJson = { ...storeChange(values, next), Revision };
  const changesStore = !isDeepStrictEqual([Stored, Imports], [next.Stored, next.Imports]);
  return { from, to: editInputs(from), edit: editInputs, next, change, changesStore };
}

function namesOf(command: EnvCommand, values: StackValuesJson): readonly string[] {
  switch (command.kind) {
    case "set":
      return Object.keys(command.values);
    case "import":
      return Object.keys(command.file.Values);
    case "unset":
      return command.names;
    case "clear":
      return [...storedNames(values), ...removedNames(values)];
  }
}
