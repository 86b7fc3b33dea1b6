import { isRedacted } from "../../../api/syntax/variables/redacted.ts";
import type { InputsJson, StoredJson } from "../../../api/wire/variables.ts";
import { byText } from "../../../base/lists.ts";
import type { UpContext } from "../../meaning/draft.ts";
import { differingNames, settledInputs } from "../changed-inputs.ts";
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

/** With more changed variables, each counts as pending for all services that lack any of them. */
const probesMax = 30;

/** Pure: by variable, the services that would change if they got what is stored. `part` narrows what counts as a change. */
export function pendingVariables(
  groups: InputGroups,
  stored: StoredJson,
  context: UpContext,
  part: ServicePart = wholeService,
): Map<string, string[]> {
  const members = groups.flatMap(({ services }) => services);
  const unbuilt = (groups[0].inputs.Builds?.Services ?? [])
    .filter(({ Name }) => members.includes(Name))
    .flatMap(({ Name, Pending }) => Pending.map((name) => [name, [Name]] as const));
  const pending = new Map<string, string[]>();
  for (const [name, services] of [
    ...groups.flatMap((group) => pendingIn(group, stored, context, part)),
    ...unbuilt,
  ])
    if (services.length > 0)
      pending.set(name, [...new Set([...(pending.get(name) ?? []), ...services])].sort(byText));
  return pending;
}

function pendingIn(
  group: InputGroup,
  stored: StoredJson,
  given: UpContext,
  part: ServicePart,
): [string, readonly string[]][] {
  const [{ inputs, services }, { stack }] = [group, given];
  const today = withStoredValues(stack, inputs, stored);
  // A redacted value may well have been the stored one.
  const overridden = storedNames(stored).filter(
    (name) => Object.hasOwn(inputs.Shell, name) && !isRedacted(inputs.Shell[name]),
  );
  const names = [...new Set([...differingNames(inputs, today), ...overridden])];
  if (names.length === 0 || !hasComposeFiles(inputs)) return names.map((name) => [name, services]);
  const context = replayContext(group, given);
  const target = settledInputs(stack, today, names);
  const { model } = replay(target, context);
  const differingFrom = (other: InputsJson, candidates: readonly string[]) =>
    differingServices(stack, candidates, [replay(other, context).model, model], part);
  const outdated = differingFrom(inputs, services);
  const needsProbes = outdated.length > 0 && names.length > 1 && names.length <= probesMax;
  return names.map((name) => {
    if (name === "COMPOSE_PROFILES" && !overridden.includes(name) && part === wholeService)
      return [name, services];
    return [
      name,
      needsProbes
        ? differingFrom(withFormerValue(stack, target, inputs, name), outdated)
        : outdated,
    ];
  });
}

// The value of an env file is replaced by a probe, because several files may have the name.
function withFormerValue(
  stack: string,
  target: InputsJson,
  former: InputsJson,
  name: string,
): InputsJson {
  const [ofShell, override] = [former.Shell[name], overridesOf(former, stack)[name]];
  if (override === undefined && ofShell === undefined) return withProbeValues(target, [name]);
  return {
    ...target,
    Shell: { ...target.Shell, ...(ofShell !== undefined && { [name]: ofShell }) },
    Stored: { ...target.Stored, ...(override !== undefined && { [name]: override }) },
  };
}
