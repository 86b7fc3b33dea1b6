import { variablesMax } from "../../api/syntax/variables/limits.ts";
import type { InputFileJson } from "../../api/wire/variables.ts";
import { onlyAssignments, valuesIn } from "./env-texts.ts";
import type { LineUse } from "./fill/fill-store.ts";
import type { LoadedProject } from "./read-inputs.ts";
import { runtimePart, secretVariables } from "./recorded/replay.ts";
import { gitOwner, isProjectVariable } from "./sources.ts";

/** Returns what a project does with each line of `.env` or an `--env-file`. Unused lines may be personal credentials. */
export function lineUses({
  model,
  referenced,
  variables,
}: LoadedProject): (name: string) => LineUse {
  const tokens = model.services.flatMap((service) => secretVariables(model, service));
  const runtime =
    tokens.length > 0
      ? JSON.stringify(model.services.map((service) => runtimePart("", model, service)))
      : "";
  const isToken = (name: string) =>
    tokens.includes(name) &&
    ![name, variables(name) ?? name].some((text) =>
      runtime.includes(JSON.stringify(text).slice(1, -1)),
    );
  return (name) => {
    if (referenced.has(name))
      return isProjectVariable(name) && !isToken(name) ? "value" : "setting";
    return name.startsWith("COMPOSE_") ? "setting" : "unused";
  };
}

/** What a release records of a checkout's env file. Of a private file, that is no value. */
export function recordOf(file: InputFileJson, useOf: (name: string) => LineUse): InputFileJson {
  const isUsed = (name: string) => useOf(name) !== "unused";
  if (file.Kind === "env") return file.Owner === gitOwner ? file : { ...file, Text: "" };
  const OmittedNames = [...valuesIn(file.Text).keys()]
    .filter((name) => !isUsed(name))
    .slice(0, variablesMax);
  const Text = file.Owner === gitOwner ? onlyAssignments(file.Text, isUsed) : "";
  return { ...file, Text, ...(OmittedNames.length > 0 && { OmittedNames }) };
}
