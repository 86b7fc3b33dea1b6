import { createHash } from "node:crypto";
import { relative, resolve } from "node:path";
import { hiddenValue } from "../../api/syntax/diff-values.ts";
import type { StackFilesJson } from "../../api/wire/console-stack.ts";
import type { ReleaseJson } from "../../api/wire/release.ts";
import type { InputFileJson, InputsJson, StackValuesJson } from "../../api/wire/variables.ts";
import { fewNames } from "../../base/lists.ts";
import { exportStack } from "../../project/export/export-stack.ts";
import type { StackState } from "../../project/specs/stack-state.ts";
import { isEditable } from "../../project/undo-checks/console-edits.ts";
import {
  manualChangesSinceDeploy,
  manualChangeText,
} from "../../project/undo-checks/manual-changes.ts";
import { hasComposeFiles } from "../../project/variables/recorded/replay.ts";
import { withStoredReferences } from "../../project/variables/stored-references.ts";
import type { OperationSession } from "../session.ts";
import { listReleases } from "../stacks/release-calls.ts";
import { readState } from "../stacks/stack-state.ts";
import { readValuesIfAllowed } from "../stacks/stored-values.ts";

/** The files from which an edit of a stack begins. Only `shown` may be given to a page. */
export interface StackFiles {
  readonly shown: StackFilesJson;
  /** The shown files with their kinds. */
  readonly files: readonly InputFileJson[];
  /** Undefined if the user may not read the stack's variables. */
  readonly values: StackValuesJson | undefined;
  /** The current release. */
  readonly release: ReleaseJson | undefined;
  /** Whether the stack has services or a successful release. */
  readonly exists: boolean;
}

export async function readStackFiles(
  session: OperationSession,
  stack: string,
): Promise<StackFiles> {
  // First, so that the revision is never newer than the rest.
  const values = await readValuesIfAllowed(session, stack);
  session.hide?.(values?.Hidden ?? []);
  const [state, releases] = await Promise.all([
    readState(session, stack),
    listReleases(session, stack),
  ]);
  return chooseStackFiles(stack, values, state, releases);
}

/** Chooses the files of the current release, those of a failed first deploy, or a generated one. */
export function chooseStackFiles(
  stack: string,
  values: StackValuesJson | undefined,
  state: StackState,
  releases: readonly ReleaseJson[],
): StackFiles {
  const { files, notes } =
    deployedFiles(values, releases) ??
    failedFiles(values, state, releases) ??
    generatedFile(stack, values, state);
  const release = releases.find(({ State }) => State === "deployed");
  // The revision does not cover services that no release has, but a generated file does.
  const digest = createHash("sha256").update(JSON.stringify([values?.Revision, files]));
  const shown = {
    files: files.map(({ Path, Text }) => ({ path: Path, text: Text })),
    base: digest.digest("hex"),
    release: release?.Number ?? 0,
    notes,
  };
  return {
    shown,
    files,
    values,
    release,
    exists: release !== undefined || state.services.length > 0,
  };
}

function deployedFiles(values: StackValuesJson | undefined, releases: readonly ReleaseJson[]) {
  if (!values?.Inputs || !hasComposeFiles(values.Inputs)) return undefined;
  const skipped = values.Inputs.Earlier?.flatMap(({ Services }) => Services) ?? [];
  const notes = [
    `These are the files of release ${values.Release}. An edit here does not change the project's repository.`,
    ...(skipped.length > 0
      ? [`That release left out ${fewNames(skipped)}. A deploy from here includes all services.`]
      : []),
    ...manualChangesSinceDeploy(releases).map(
      (change) => `The files lack what ${change.User} changed by hand: ${manualChangeText(change)}`,
    ),
  ];
  return { files: editableFiles(values.Inputs), notes };
}

function failedFiles(
  values: StackValuesJson | undefined,
  { services }: StackState,
  releases: readonly ReleaseJson[],
) {
  if (!values?.FailedInputs || !hasComposeFiles(values.FailedInputs)) return undefined;
  const created = releases
    .flatMap(({ Services }) => Services)
    .flatMap(({ Name, Action }) => (Action === "create" ? Name : []));
  // Docker's tools have made the other services, and may have changed them since.
  if (services.some(({ Spec }) => !created.includes(Spec.Name))) return undefined;
  const note = `These are the files of release ${releases[0]?.Number}, which has not succeeded. Its variables and attached files are not stored.`;
  return { files: editableFiles(values.FailedInputs), notes: [note] };
}

function generatedFile(stack: string, values: StackValuesJson | undefined, state: StackState) {
  const isEmpty = state.services.length === 0;
  const Text = isEmpty
    ? ""
    : exportStack(stack, state, values && withStoredReferences(stack, values));
  const notes = [
    `This file is generated from the running services, because the stack has no stored files that you may read. It has no comments or depends_on.`,
    ...(values && Text.includes(hiddenValue)
      ? [`Replace each ${hiddenValue} with a variable, or add the service's env_file.`]
      : []),
  ];
  const files = [{ Kind: "compose", Path: "compose.yaml", Text, Owner: "" }];
  return { files, notes: isEmpty ? [] : notes };
}

function editableFiles({ Files, Folder }: InputsJson): InputFileJson[] {
  return Files.filter(isEditable).map((file) => ({
    ...file,
    Path: relative(Folder, resolve(Folder, file.Path)),
  }));
}
