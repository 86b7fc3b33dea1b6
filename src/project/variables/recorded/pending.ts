import { isRedacted } from "../../../api/syntax/variables/redacted.ts";
import type { InputsJson, StoredJson } from "../../../api/wire/variables.ts";
import { byText } from "../../../base/lists.ts";
import type { UpContext } from "../../semantics/draft.ts";
import { differingNames, finalizeInputs } from "../changed-inputs.ts";
import { overridesOf, storedNames } from "../stored-files.ts";
import type { InputGroup, InputGroups } from "./input-groups.ts";
import { withStoredValues } from "./input-groups.ts";
import type { ServicePart } from "./replay.ts";
import {
  differingServices,
  hasComposeFiles,
  replay,
  replayContext,
  wholeService,
  withProbeValues,
} from "./replay.ts";

/**
 * Up to this many changed variables are probed one by one. Beyond that, each is attributed to every outdated service.
 */
export const probesMax = 30;

/**
 * Maps each stored variable that is not applied yet to the services that it would change. `part` selects which aspects
 * of a service are compared.
 */
export function pendingVariables(
  groups: InputGroups,
  stored: StoredJson,
  context: UpContext,
  part: ServicePart = wholeService,
): Map<string, string[]> {
  const members = groups.flatMap(({ services }) => services);
  // The last deploy (the first group) has recorded the variables that `--no-build` kept out of each image.
  const unbuilt = (groups[0].inputs.Builds?.Services ?? [])
    .filter(({ Name }) => members.includes(Name))
    .flatMap(({ Name, Pending }) => Pending.map((name) => [name, [Name]] as const));
  const undeployed = groups.flatMap((group) => pendingIn(group, stored, context, part));
  const pending = new Map<string, string[]>();
  for (const [name, services] of [...undeployed, ...unbuilt])
    if (services.length > 0)
      pending.set(name, [...new Set([...(pending.get(name) ?? []), ...services])].sort(byText));
  return pending;
}

function pendingIn(
  group: InputGroup,
  stored: StoredJson,
  baseContext: UpContext,
  part: ServicePart,
): [string, readonly string[]][] {
  const { inputs, services } = group;
  const { stack } = baseContext;
  const current = withStoredValues(stack, inputs, stored);
  // The stored variables that the deploy's shell overrode. Skip redacted shell values, which may equal the stored
  // value.
  const overridden = storedNames(stored).filter(
    (name) => Object.hasOwn(inputs.Shell, name) && !isRedacted(inputs.Shell[name]),
  );
  const names = [...new Set([...differingNames(inputs, current), ...overridden])];
  // Without recorded compose files, assume that every variable affects every service.
  if (names.length === 0 || !hasComposeFiles(inputs)) return names.map((name) => [name, services]);
  const context = replayContext(group, baseContext);
  const target = finalizeInputs(stack, current, names);
  const { model } = replay(target, context);
  const differingFrom = (other: InputsJson, candidates: readonly string[]) =>
    differingServices(stack, candidates, [replay(other, context).model, model], part);
  const outdated = differingFrom(inputs, services);
  const needsProbes = outdated.length > 0 && names.length > 1 && names.length <= probesMax;
  return names.map((name) => {
    // Profiles choose which services run, which a comparison of the services does not reveal.
    if (name === "COMPOSE_PROFILES" && !overridden.includes(name) && part === wholeService)
      return [name, services];
    if (!needsProbes) return [name, outdated];
    return [name, differingFrom(withPreviousValue(stack, target, inputs, name), outdated)];
  });
}

// Reverts one variable in `target`. If its value came from an env file, a dummy value is used instead, because several
// files may set it.
function withPreviousValue(
  stack: string,
  target: InputsJson,
  previous: InputsJson,
  name: string,
): InputsJson {
  const [shellValue, override] = [previous.Shell[name], overridesOf(previous, stack)[name]];
  if (override === undefined && shellValue === undefined) return withProbeValues(target, [name]);
  return {
    ...target,
    Shell: { ...target.Shell, ...(shellValue !== undefined && { [name]: shellValue }) },
    Stored: { ...target.Stored, ...(override !== undefined && { [name]: override }) },
  };
}
