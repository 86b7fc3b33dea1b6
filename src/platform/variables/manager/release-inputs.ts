import { isDeepStrictEqual } from "node:util";
import type { ChangeVariablesRequest } from "../../../gen/skep/ChangeVariablesRequest.ts";
import type { CreateReleaseRequest } from "../../../gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../../gen/skep/Release.ts";
import type { ReleaseInputs } from "../../../gen/skep/ReleaseInputs.ts";
import type { ReleaseOrigin } from "../../../gen/skep/ReleaseOrigin.ts";
import type { Transaction } from "../../../store/store-view.ts";
import { checkClientKeptInputs } from "./outdated-clients.ts";
import { admitChange, writeChange } from "./stored.ts";
import { admitUnreadVariables } from "./unread-variables.ts";

/**
 * Validates a release's variables and returns warnings. Throws if they cannot be stored, or would revert stored values.
 */
export function admitInputs(
  tx: Transaction,
  request: CreateReleaseRequest,
  release: Release,
  current: Release | undefined,
): string[] {
  const hasRead = request.isRollback || request.revision || request.origin?.inputs;
  const warnings = hasRead ? [] : admitUnreadVariables(tx, request, release);
  checkClientKeptInputs(tx, request, current);
  admitChange(tx, changeOf(release));
  return warnings;
}

/** Stores the variables that a release changes. Not called for failed releases, so bad values are not persisted. */
export function storeChangedVariables(tx: Transaction, release: Release, nowMs: number): void {
  const { changed = [], nextImports, shell } = release.origin?.inputs ?? {};
  if (changed.length > 0 || nextImports) writeChange(tx, changeOf(release), nowMs, shell);
}

/** For a request that changes no service, copies its inputs (compose files and variables) to the current release. */
export function withInputsOf(current: Release, request: CreateReleaseRequest): Release {
  const { origin } = current;
  if (!origin || !request.origin?.inputs) return current;
  const { changed = [], basedOn = 0 } = origin.inputs ?? {};
  const inputs = withoutChange(request.origin.inputs);
  return isDeepStrictEqual(inputs, inputsOf(current).inputs)
    ? current
    : { ...current, origin: { ...origin, inputs: { ...inputs, changed, basedOn } } };
}

/** A release's inputs, for recording in a rollback to it. */
export function inputsOf(release: Release | undefined): { inputs?: ReleaseInputs } {
  const inputs = release?.origin?.inputs;
  return inputs ? { inputs: withoutChange(inputs) } : {};
}

/**
 * The web console and other programs send no inputs. Inherits the previous ones, except the now outdated compose files.
 */
export function withPreviousInputs(
  origin: ReleaseOrigin | null,
  current: Release | undefined,
): ReleaseOrigin | null {
  const { inputs } = inputsOf(current);
  if (origin === null || origin.inputs || inputs === undefined) return origin;
  return {
    ...origin,
    inputs: {
      ...inputs,
      earlier: null,
      files: inputs.files.filter(({ kind }) => kind !== "compose"),
    },
  };
}

/** Drops the fields that describe one release's change of variables, leaving only the resulting state. */
function withoutChange({ nextImports: _, ...inputs }: ReleaseInputs): ReleaseInputs {
  return { ...inputs, changed: [], basedOn: 0 };
}

function changeOf({ stack, origin }: Release): ChangeVariablesRequest {
  const { stored = {}, changed = [], nextImports = null } = origin?.inputs ?? {};
  return {
    stack,
    imports: nextImports,
    user: origin?.user ?? "",
    values: Object.fromEntries(Object.entries(stored).filter(([name]) => changed.includes(name))),
    removed: changed.filter((name) => !Object.hasOwn(stored, name)),
  };
}
