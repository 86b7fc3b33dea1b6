import { isDeepStrictEqual } from "node:util";
import { type InputsJson, noImports, type ValuesJson } from "../../api/wire/variables.ts";
import { ApiError } from "../../client/routes/api-error.ts";
import { chooseServices } from "../../project/plan/choose-services.ts";
import { type UpNotes, upNotes } from "../../project/plan/present-services.ts";
import { problemLine } from "../../project/problems.ts";
import type { StackModel } from "../../project/schema/stack-model.ts";
import { noContext, type UpContext } from "../../project/semantics/draft.ts";
import { noInputs, storeChange } from "../../project/variables/changed-inputs.ts";
import { checkoutNotes } from "../../project/variables/checkout-notes.ts";
import type { Store } from "../../project/variables/fill/source-records.ts";
import { checkNothingHidden } from "../../project/variables/hidden-texts.ts";
import { readCheckout } from "../../project/variables/read-checkout.ts";
import type { Redeploy } from "../../project/variables/recorded/build-records.ts";
import {
  secretVersions,
  withSecretVersions,
} from "../../project/variables/recorded/build-records.ts";
import { inputGroups, releasedServices } from "../../project/variables/recorded/input-groups.ts";
import { secretValues } from "../../project/variables/stored-files.ts";
import type { OperationSession } from "../session.ts";
import { listStackServices } from "../stacks/stack-state.ts";
import { missingFileFallback } from "./missing-files.ts";
import { openPreview, type Preview, type PreviewOptions } from "./preview.ts";
import type { Project } from "./project.ts";
import { readModel } from "./read-files.ts";
import { checkoutOf, readDeployValues } from "./read-variables.ts";

export interface UpOptions extends PreviewOptions {
  readonly profile?: readonly string[];
  readonly asCompose?: boolean;
  readonly deps?: boolean;
  readonly prune?: boolean;
}

/** A project parsed with `docker compose up` semantics, together with the stack's stored variables. */
export interface LoadedProject extends UpNotes, Pick<Project, "setting"> {
  readonly model: StackModel;
  /** The files and variables to record in the release. Undefined if the user may not read the stack's variables. */
  readonly inputs: InputsJson | undefined;
  /** The stack's revision, with which the leader detects concurrent changes. */
  readonly revision: string | undefined;
  readonly preview: Preview;
  /** This deploy's inputs alongside those of the current release, for comparing them. */
  readonly redeploy: Redeploy;
  readonly secretVersions: ValuesJson;
}

/**
 * Reads a project as `docker compose up` does. The `named` services are enabled regardless of profiles. Throws all file
 * errors together.
 */
export async function loadProject(
  session: OperationSession,
  project: Project,
  options: UpOptions,
  named: readonly string[] = [],
): Promise<LoadedProject> {
  const { stack, draft } = project;
  const baseContext = { ...noContext, stack, named, convertsAll: options.asCompose ?? false };
  const [services, nodes, { values, current, lines }, releases] = await Promise.all([
    listStackServices(session, stack),
    readNodeCapabilities(session),
    draft?.variables ?? readDeployValues(session, project, options.envFrom),
    // The deploy itself reports this error.
    session.client.releases.list(stack).catch(() => []),
  ]);
  const retainedFileNotes = new Set<string>();
  const keepsFile = missingFileFallback(project, releases, (line) => retainedFileNotes.add(line));
  const context = {
    ...baseContext,
    keepsFile,
    deployedSpecs: services.map(({ Spec }) => Spec),
    nodes,
  };
  const preview = openPreview(session, project, options, values);
  const checkout = draft?.checkout ?? checkoutOf(project, preview.isWithheld);
  const read = readCheckout(
    checkout,
    values ?? { Stored: {}, Imports: noImports, Release: 0, Hidden: [] },
    (setting) => ({ ...context, profiles: draft?.profiles ?? profilesOf(setting, options) }),
  );
  const { problems } = read;
  session.hide?.(secretValues(read.inputs, [stack, ...project.sources.map(({ text }) => text)]));
  checkNothingHidden(project.sources, context.deployedSpecs);
  problems.refuseDropped();
  problems.check();
  const reading = draft?.complete(read) ?? read;
  const { model, setting, inputs, store } = reading;
  const notes = upNotes(model, reading.context, options);
  const variableNotes = checkoutNotes(checkout, reading);
  const releasedNames = releasedServices(releases, services).map(({ Spec }) => Spec.Name);
  // Before the first release, `values.Inputs` belongs to the stack that `--env-from` names, so ignore it.
  const releasedInputs = values?.Release ? store.before.Inputs : undefined;
  const redeploy = { reading, groups: inputGroups(releasedInputs ?? noInputs, releasedNames) };
  const versions = secretVersions(redeploy);
  return {
    ...notes,
    model: withSecretVersions(model, versions),
    redeploy,
    secretVersions: versions,
    setting,
    preview,
    revision: values?.Revision,
    inputs: current && { ...inputs, ...changeFields(current, store.after), Preview: preview.kind },
    lines: [...lines, ...variableNotes.lines, ...notes.lines, ...retainedFileNotes],
    warnings: [...problems.warnings.map(problemLine), ...variableNotes.warnings, ...notes.warnings],
  };
}

// What the release stores when it succeeds.
function changeFields(before: Store, after: Store): Partial<InputsJson> {
  const stateOf = ({ Stored, Imports, Sources = [] }: Store) => [Stored, Imports, Sources];
  if (isDeepStrictEqual(stateOf(before), stateOf(after))) return {};
  const { Set: values, Unset, Imports } = storeChange(before, after);
  return { Changed: [...Object.keys(values), ...Unset], NextImports: Imports };
}

/** Reads the project as for its first deploy, without asking a cluster. */
export function loadProjectOffline(
  project: Project,
  options: UpOptions,
  named: readonly string[],
): ReturnType<typeof readModel> {
  const { stack, setting } = project;
  const context = { ...noContext, stack, profiles: profilesOf(setting, options), named };
  const { model, warnings } = readModel({ ...project, context }, "up");
  return {
    model: chooseServices({ stack, services: [], releases: [] }, model, named, {
      withDependencies: options.deps ?? true,
    }).model,
    warnings: [...warnings, ...upNotes(model, context, options).warnings],
  };
}

function profilesOf(setting: Project["setting"], options: UpOptions): string[] {
  return (options.profile ?? [setting("COMPOSE_PROFILES") ?? ""])
    .flatMap((list) => list.split(","))
    .flatMap((name) => name.trim() || []);
}

/** The capabilities of the nodes that affect how a project is interpreted. */
export async function readNodeCapabilities({
  client,
}: OperationSession): Promise<UpContext["nodes"]> {
  const nodes = await client.nodes.list().catch((error: unknown) => {
    if (error instanceof ApiError) return [];
    throw error;
  });
  return nodes.map(({ Description }) => ({
    hostname: Description.Hostname ?? "",
    architecture: Description.Platform?.Architecture ?? "",
    allowsDevices: Description.Offers?.AllowsDevices ?? false,
  }));
}
