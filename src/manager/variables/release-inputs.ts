import { isDeepStrictEqual } from "node:util";
import { ClusterError } from "../../base/errors.ts";
import type { ChangeVariablesRequest } from "../../gen/skep/ChangeVariablesRequest.ts";
import type { CreateReleaseRequest } from "../../gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../gen/skep/Release.ts";
import type { ReleaseInputs } from "../../gen/skep/ReleaseInputs.ts";
import type { ReleaseOrigin } from "../../gen/skep/ReleaseOrigin.ts";
import type { StoreView, Transaction } from "../../store/store-view.ts";
import { checkChange, storedValues, writeChange } from "./stored.ts";

/** Returns the warnings about a release's variables. Throws if it would undo a change that its client has not seen. */
export function admitInputs(
  view: StoreView,
  request: CreateReleaseRequest,
  release: Release,
  present: Release | undefined,
): string[] {
  const { stack } = release;
  const stored = storedValues(view, stack);
  const used = new Map(Object.entries(release.origin?.inputs?.stored ?? {}));
  const differing = [...new Set([...stored.keys(), ...used.keys()])].filter(
    (name) => stored.get(name) !== used.get(name),
  );
  if (request.isRollback) {
    if (differing.length === 0) return [];
    return [
      `the services get the values of release ${release.rollbackTo} for ${differing.join(", ")}, but a rollback leaves the stored variables alone, and the next deploy applies them again; \`skep env set\` and \`skep env unset\` change them`,
    ];
  }
  const inputs = request.origin?.inputs;
  if (!inputs) {
    if (stored.size === 0) return [];
    return [
      `this deploy does not read the stored variables of stack ${stack}; \`skep deploy\` does, from version 0.5.0 on`,
    ];
  }
  const isOutdated =
    inputs.basedOn > 0
      ? inputs.basedOn !== present?.number
      : differing.some((name) => !inputs.changed.includes(name));
  if (isOutdated) {
    const message = `stack ${stack} or its variables have changed since this command began; run it again`;
    throw new ClusterError("FAILED_PRECONDITION", message);
  }
  checkChange(view, changeOf(release));
  return [];
}

/** Stores the variables that a release changes. A release that fails never gets here, so a bad value is not kept. */
export function storeChanged(tx: Transaction, release: Release, nowMs: number): void {
  if (release.origin?.inputs?.changed.length) writeChange(tx, changeOf(release), nowMs);
}

/** Pure: a request that changes no service gives the present release its inputs. */
export function withInputsOf(present: Release, request: CreateReleaseRequest): Release {
  const { origin } = present;
  if (!origin || !request.origin?.inputs) return present;
  const { changed = [], basedOn = 0 } = origin.inputs ?? {};
  const inputs = { ...request.origin.inputs, changed, basedOn };
  return isDeepStrictEqual(inputs, origin.inputs)
    ? present
    : { ...present, origin: { ...origin, inputs } };
}

/** Pure: the inputs of a release, for the origin of a rollback to it. */
export function inputsOf(release: Release | undefined): { inputs?: ReleaseInputs } {
  const inputs = release?.origin?.inputs;
  return inputs ? { inputs: { ...inputs, changed: [], basedOn: 0 } } : {};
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
    inputs: { ...inputs, files: inputs.files.filter(({ kind }) => kind !== "compose") },
  };
}

function changeOf({ stack, origin }: Release): ChangeVariablesRequest {
  const { stored = {}, changed = [] } = origin?.inputs ?? {};
  return {
    stack,
    user: origin?.user ?? "",
    values: Object.fromEntries(Object.entries(stored).filter(([name]) => changed.includes(name))),
    removed: changed.filter((name) => !Object.hasOwn(stored, name)),
  };
}
