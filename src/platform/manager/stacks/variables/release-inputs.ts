import { isDeepStrictEqual } from "node:util";
import type { ChangeVariablesRequest } from "../../../../gen/skep/ChangeVariablesRequest.ts";
import type { CreateReleaseRequest } from "../../../../gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import type { ReleaseInputs } from "../../../../gen/skep/ReleaseInputs.ts";
import type { ReleaseOrigin } from "../../../../gen/skep/ReleaseOrigin.ts";
import type { Transaction } from "../../../../store/store-view.ts";
import { admitOlderRequest, checkNothingRedacted } from "./older-versions/clients.ts";
import { admitChange, writeChange } from "./stored.ts";

/** Returns the warnings about a release's variables. Throws if they cannot be stored, or if it would undo stored ones. */
export function admitInputs(
  tx: Transaction,
  request: CreateReleaseRequest,
  release: Release,
  present: Release | undefined,
): string[] {
  const warnings = request.revision ? [] : admitOlderRequest(tx, request, release, present);
  checkNothingRedacted(tx, request);
  admitChange(tx, changeOf(release));
  return warnings;
}

/** Stores the variables that a release changes. A release that fails never gets here, so a bad value is not kept. */
export function storeChanged(tx: Transaction, release: Release, nowMs: number): void {
  const { changed = [], nextImports } = release.origin?.inputs ?? {};
  if (changed.length > 0 || nextImports) writeChange(tx, changeOf(release), nowMs);
}

/** Pure: a request that changes no service gives the present release its inputs. */
export function withInputsOf(present: Release, request: CreateReleaseRequest): Release {
  const { origin } = present;
  if (!origin || !request.origin?.inputs) return present;
  const { changed = [], basedOn = 0 } = origin.inputs ?? {};
  const inputs = withoutChange(request.origin.inputs);
  return isDeepStrictEqual(inputs, inputsOf(present).inputs)
    ? present
    : { ...present, origin: { ...origin, inputs: { ...inputs, changed, basedOn } } };
}

/** Pure: the inputs of a release, for the origin of a rollback to it. */
export function inputsOf(release: Release | undefined): { inputs?: ReleaseInputs } {
  const inputs = release?.origin?.inputs;
  return inputs ? { inputs: withoutChange(inputs) } : {};
}

/** Pure: the console and older clients send no inputs. The env files stay, but the compose files are outdated then. */
export function withFormerInputs(
  origin: ReleaseOrigin | null,
  present: Release | undefined,
): ReleaseOrigin | null {
  const { inputs } = inputsOf(present);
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
