import type {
  InputsJson,
  StackValuesJson,
  ValuesJson,
} from "../../../../../src/api/wire/variables.ts";
import { replacedAfter } from "../../../../../src/platform/variables/manager/replaced-values.ts";
import { isSameCheckout } from "../../../../../src/project/checkout/checkout.ts";
import {
  finalizeInputs,
  noInputs,
  storeChange,
} from "../../../../../src/project/variables/changed-inputs.ts";
import { applyCommand, type EnvCommand } from "../../../../../src/project/variables/edit-stored.ts";
import type { Store } from "../../../../../src/project/variables/fill/source-records.ts";
import { withCopiesInStore } from "../../../../../src/project/variables/migrations/recorded-copies.ts";
import { changedVariables } from "../../../../../src/project/variables/recorded/changed-variables.ts";
import { importedFile } from "../../../../../src/project/variables/stored-files.ts";
import { readImports } from "../../../../../src/rest/translate/cluster/inputs.ts";
import { JsonObject } from "../../../../../src/rest/translate/fields/json-object.ts";
import { type Deploy, readDeploy, services } from "./deploys.ts";

type LastDeploy = Deploy & { readonly only?: string[] };

/** A deploy whose findings are accepted, a `skep env` command, or what a stored release has. */
export type Step = LastDeploy | EnvCommand | { readonly released: Partial<InputsJson> };

export const dotenv = (text: string, by = "ann") => ({ by, files: { ".env": text } });
export const apiEnv = (text: string, by = "ann") => ({ by, files: { "api.env": text } });
export const envFile = (path: string, text: string) => ({ envFile: path, files: { [path]: text } });
export const ci = { by: "CI:/1" };
export const set = (values: ValuesJson): EnvCommand => ({ kind: "set", values });
export const unset = (name: string, fromFiles = false): EnvCommand => ({
  kind: "unset",
  names: [name],
  fromFiles,
});
export const imports = (path: string, text: string): EnvCommand => ({
  kind: "import",
  file: importedFile(path === "api.env" ? "env" : "dotenv", path, text),
});

/** Plays the steps, of which the last is a deploy, and returns that deploy's reading and findings. */
export function play(steps: readonly Step[]) {
  const empty = { Stored: {}, Imports: { Files: [], Marks: {} }, Release: 0, Hidden: [] };
  const earlier = steps.slice(0, -1);
  const values = earlier.reduce(after, empty);
  const now = steps.at(-1) as LastDeploy;
  const reading = read(now, values);
  const isSole = earlier.every(
    (step) =>
      "kind" in step || (isDeploy(step) && isSameCheckout(step.by ?? "ann", now.by ?? "ann")),
  );
  const groups = [{ services, inputs: reading.store.before.Inputs ?? noInputs }] as const;
  return { reading, ...changedVariables({ reading, groups }, now.only ?? services, isSole) };
}

function isDeploy(step: Step): step is LastDeploy {
  return !("kind" in step || "released" in step);
}

// The build needs a token.
function read(deploy: Deploy, values: StackValuesJson) {
  const hasToken = Object.values(deploy.files ?? {}).some((text) => text.includes("KEY"));
  const shell = { ...(!hasToken && { KEY: "k" }), ...deploy.shell };
  return readDeploy({ ...deploy, shell }, undefined, values);
}

function after(values: StackValuesJson, step: Step): StackValuesJson {
  if ("released" in step) {
    const { Stored, Imports } = values;
    const Inputs = { ...noInputs, Folder: "/p", Stored, Imports, ...step.released };
    return { ...values, Release: 1, Inputs };
  }
  if (isDeploy(step)) {
    const { store, inputs } = read(step, values);
    return { ...written(values, store.after, step.shell), Release: 1, Inputs: inputs };
  }
  const current = withCopiesInStore(values);
  const { Inputs = noInputs } = current;
  const edited = applyCommand(current, step, Inputs.Files);
  if (step.kind === "clear") return written(current, { ...edited, Sources: [] });
  const names = step.kind === "set" ? Object.keys(step.values) : [];
  const inputs = finalizeInputs("s", applyCommand(Inputs, step, Inputs.Files), names);
  return { ...written(values, edited), ...(values.Inputs && { Inputs: inputs }) };
}

// What the leader makes of a change.
function written(values: StackValuesJson, next: Store, shell: ValuesJson = {}): StackValuesJson {
  const stateOf = (store: Store) => ({
    variables: Object.entries(store.Stored).map(([name, value]) => ({ name, value })),
    imports: readImports(new JsonObject(storeChange(store, store).Imports)),
  });
  const { Stored, Imports, Sources = [] } = next;
  const before = stateOf({ ...values, Former: values.Replaced ?? [] });
  const Replaced = replacedAfter(before, stateOf(next), shell);
  return { ...values, Stored, Imports, Sources, Replaced };
}
