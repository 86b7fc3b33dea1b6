import { type Masks, masksOf } from "../../../api/syntax/variables/mask.ts";
import type { HiddenValues } from "../../../gen/skep/HiddenValues.ts";
import type { ListHiddenValuesRequestInput } from "../../../gen/skep/ListHiddenValuesRequest.ts";
import type { Release } from "../../../gen/skep/Release.ts";
import type { ReleaseInputs } from "../../../gen/skep/ReleaseInputs.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import type { TaskStatus } from "../../../gen/skep/TaskStatus.ts";
import { releasesOf } from "../../../model/releases.ts";
import { stackOfTask } from "../../../model/volumes/foreign-task.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { withDeployedValues } from "./deployed-values.ts";
import { importedValues, storedImports, storedValues } from "./stored.ts";

/** The variable names and values to redact for a stack: the stored ones, and those of its retained releases. */
export function hiddenOf(
  view: StoreView,
  stack: string,
  releases = releasesOf(view, stack),
): HiddenValues {
  const inputs = releases.flatMap(({ origin }) => origin?.inputs ?? []);
  const earlier = inputs.flatMap((recorded) => recorded.earlier?.groups ?? []);
  const all = [
    ...storedValues(view, stack),
    ...importedValues(storedImports(view, stack)),
    ...[...inputs, ...earlier].flatMap(({ stored, imports }) => [
      ...Object.entries(stored),
      ...importedValues(imports),
    ]),
  ];
  const nonSecret = new Set(inputs.flatMap(publicValues));
  return {
    stack,
    names: [...new Set(all.map(([name]) => name))],
    // A value that is part of the stack's name is visible in every object name anyway.
    values: [...new Set(all.map(([, value]) => value))].filter(
      (value) => !nonSecret.has(value) && !stack.includes(value),
    ),
    specValues: [],
  };
}

/** The values to redact, for every stack that has any. */
export function listHidden(
  view: StoreView,
  { isForReaders }: ListHiddenValuesRequestInput = {},
): { stacks: HiddenValues[] } {
  const byStack = new Map(
    [...view.all("variables")].map(({ id }): [string, Release[]] => [id, []]),
  );
  for (const release of view.all("release"))
    byStack.set(release.stack, [...(byStack.get(release.stack) ?? []), release]);
  const stacks = [...byStack].map(([stack, releases]) => hiddenOf(view, stack, releases));
  if (isForReaders) return { stacks: withDeployedValues(view, stacks) };
  return { stacks: stacks.filter(({ names }) => names.length > 0) };
}

export function stackMasks(view: StoreView, stack: string): Masks {
  return masksOf(stack === "" ? [] : hiddenOf(view, stack).values);
}

/**
 * Redacts a task's error, which may quote its spec. This also covers problems, alerts, events and releases, which copy
 * it.
 */
export function maskedStatus(view: StoreView, task: Task, status: TaskStatus): TaskStatus {
  if (!status.err) return status;
  return { ...status, err: stackMasks(view, stackOfTask(task)).message(status.err) };
}

/** Redacts a release for listing. Of its inputs, only the names of the changed variables remain. */
export function maskedRelease(release: Release, masks: Masks): Release {
  const { origin, failure } = release;
  return {
    ...release,
    failure: failure && {
      ...failure,
      message: masks.message(failure.message),
      log: masks.data(failure.log),
    },
    origin: origin && {
      ...origin,
      compose: masks.data(origin.compose),
      ...(origin.inputs && {
        inputs: {
          ...origin.inputs,
          stored: {},
          shell: {},
          files: [],
          imports: null,
          nextImports: null,
          earlier: null,
          builds: null,
        },
      }),
    },
  };
}

// Values that appear literally in the compose files are not secret.
function publicValues({ publicNames, stored, imports, files }: ReleaseInputs): string[] {
  const isWritten = (value: string) =>
    files.some(({ kind, text }) => kind === "compose" && text.includes(value));
  return [
    ...publicNames.flatMap((name) => stored[name] ?? []),
    ...importedValues(imports)
      .map(([, value]) => value)
      .filter(isWritten),
  ];
}
