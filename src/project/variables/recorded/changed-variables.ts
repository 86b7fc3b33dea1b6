import { isDeepStrictEqual } from "node:util";
import type { InputsJson } from "../../../api/wire/variables.ts";
import { isSameCheckout } from "../../checkout/checkout.ts";
import { abbreviateNames, type Finding, valuesName } from "../../undo-checks/finding.ts";
import { dotenvsOf } from "../env-texts.ts";
import { shellPath } from "../fill/source-records.ts";
import { type Definition, isProjectVariable, referenceDefinitions } from "../sources.ts";
import { removedNames, storedNames } from "../stored-files.ts";
import type { Redeploy } from "./build-records.ts";
import { type InputGroup, withStoredValues } from "./input-groups.ts";
import { lostFiles } from "./lost-files.ts";
import {
  differingServices,
  hasComposeFiles,
  replay,
  runtimePart,
  secretVariables,
  wholeService,
} from "./replay.ts";

type Reading = Redeploy["reading"];

/** A referenced variable whose value differs from that of the last deploy, for another reason than the store. */
interface Change {
  readonly name: string;
  readonly from: Definition | undefined;
  readonly to: Definition | undefined;
}

/**
 * The findings about a deploy's variables. `deployed` are full service names. A checkout that nobody shares the stack
 * with (`isSole`) may bring any file. `missedFiles` are the earlier `--env-file`s without which a value changes.
 */
export function changedVariables(
  { reading, groups }: Redeploy,
  deployed: readonly string[],
  isSole: boolean,
): { findings: Finding[]; missedFiles: string[] } {
  const [last, ...earlier] = groups;
  const isEarlier = (name: string) => earlier.some(({ services }) => services.includes(name));
  const changes = [
    { inputs: last.inputs, services: deployed.filter((name) => !isEarlier(name)) },
    ...earlier.map(({ inputs, services }) => ({
      inputs,
      services: services.filter((name) => deployed.includes(name)),
    })),
  ].flatMap((group) => undoneValues(group, reading));
  // The store outlasts the releases of a stack that is removed.
  const { before } = reading.store;
  const isShared =
    !isSole ||
    (before.Release === 0 &&
      (before.Sources ?? []).some(
        ({ Checkout, Path }) => Path !== shellPath && !isSameCheckout(Checkout, reading.checkout),
      ));
  const claims = reading.outcomes
    .filter(({ claimed }) => claimed.length > 0 && isShared && hasEffect(claimed, last, reading))
    .map(({ path, claimed }) =>
      valuesFinding(
        path,
        `changes ${abbreviateNames(claimed)} with this checkout's private ${path}, which is new to the stack or empty; to keep what runs, deploy without your ${path}`,
      ),
    );
  const fromShell = [
    ...new Set(changes.flatMap(({ name, from }) => (from?.kind === "shell" ? name : []))),
  ];
  const text = `lacks ${abbreviateNames(fromShell)}, which the last deploy took from the shell; set it in the shell again, or store it with \`skep env set -p ${reading.context.stack} ${fromShell[0]}\``;
  return {
    findings: [
      ...claims,
      ...missingValues({ reading, groups }),
      ...(fromShell.length > 0 ? [{ kind: "variable" as const, text }] : []),
    ],
    missedFiles: changes.flatMap(({ from }) => from?.path || []),
  };
}

// A new file may only spell out what runs anyway. This deploy's shell cannot excuse it, since the store outlasts that.
function hasEffect(names: readonly string[], last: InputGroup, reading: Reading): boolean {
  const { inputs } = reading;
  if (!hasComposeFiles(inputs)) return true;
  const shellOf = ({ Shell }: InputsJson, isClaimed: boolean) =>
    Object.fromEntries(
      Object.entries(Shell).filter(([name]) => names.includes(name) === isClaimed),
    );
  const Shell = shellOf(inputs, false);
  const partsWith = (changed: Partial<InputsJson>) => {
    const context = { ...reading.context, profiles: ["*"] };
    const { model, problems } = replay({ ...inputs, ...changed }, context);
    const services = model.services.map((service) => wholeService(context.stack, model, service));
    return [problems.errors.length, model.backup, services];
  };
  const after = partsWith({ Shell });
  const lastShell = { ...Shell, ...shellOf(last.inputs, true) };
  // An emptied store has left the services with the release's snapshot.
  const { Stored, Imports } =
    storedNames(reading.store.before).length > 0 ? reading.store.before : last.inputs;
  return !isDeepStrictEqual(partsWith({ Stored, Imports, Shell: lastShell }), after);
}

function valuesFinding(path: string, text: string): Finding {
  return { kind: "values", name: valuesName(path), text };
}

/** The findings about values that are known to exist, but only in another checkout. */
export function missingValues({ reading, groups: [{ inputs: last }] }: Redeploy): Finding[] {
  const { inputs, context, referenced, variables, ownFiles } = reading;
  const omitted = ownFiles.retained.flatMap(({ Path, OmittedNames = [] }) => {
    const unset = OmittedNames.filter(
      (name) =>
        referenced.has(name) &&
        variables(name) === undefined &&
        !removedNames(inputs).includes(name),
    );
    if (unset.length === 0) return [];
    const known = hasComposeFiles(last) ? replay(last, context).referenced : new Set();
    const names = unset.filter((name) => !known.has(name));
    if (names.length === 0) return [];
    return valuesFinding(
      Path,
      `has no value for ${abbreviateNames(names)}, which an earlier deploy found in ${Path} but did not use; deploy from a checkout that has that file, or run \`skep env set -p ${context.stack} ${names[0]}\``,
    );
  });
  const isLocal = (path: string) => ownFiles.local.some(({ Path }) => Path === path);
  const lost = lostFiles(last, { ...inputs, ...storeOf(reading) }, reading)
    .filter((path) => !isLocal(path))
    .map((path) =>
      valuesFinding(
        path,
        `has no values for ${path}, which the store no longer supplies; deploy with that file, or store it again with \`skep env import\``,
      ),
    );
  return [...omitted, ...lost];
}

function storeOf({ store: { before } }: Reading): Pick<InputsJson, "Stored" | "Imports"> {
  return { Stored: before.Stored, Imports: before.Imports };
}

// The values that came from a shell or an `--env-file` which this deploy lacks.
function undoneValues({ inputs, services }: InputGroup, reading: Reading): Change[] {
  if (services.length === 0 || inputs.Folder === "") return [];
  // What has changed in the store since is intended, so it is part of the baseline.
  const previous = withStoredValues(reading.context.stack, inputs, storeOf(reading));
  const [before, after] = [referenceDefinitions(previous), referenceDefinitions(reading.inputs)];
  const read = dotenvsOf(reading.inputs.Files).map(({ Path }) => Path);
  const unread = dotenvsOf(previous.Files).flatMap(({ Path }) => (read.includes(Path) ? [] : Path));
  const changes = [...reading.referenced]
    .filter((name) => isProjectVariable(name) && !reading.staleInShell.includes(name))
    .map((name) => ({ name, from: before(name)[0], to: after(name)[0] }))
    .filter(({ from, to }) => from?.value !== to?.value && to?.kind !== "shell")
    .filter(({ from }) => from?.kind === "shell" || unread.includes(from?.path ?? ""));
  return withEffect(changes, reading, services);
}

// Re-reads the project with each old value, and keeps the variables that make a difference to the services.
function withEffect(
  changes: Change[],
  { inputs, context, variables }: Reading,
  services: readonly string[],
): Change[] {
  if (changes.length === 0 || !hasComposeFiles(inputs)) return changes;
  const { model } = replay(inputs, context);
  const buildSecretNames = model.services.flatMap((service) => secretVariables(model, service));
  return changes.filter(({ name, from }) => {
    // The inputs may spell the same value differently.
    if (from === undefined || from.value === variables(name)) return false;
    const Shell = { ...inputs.Shell, [name]: from.value };
    const old = replay({ ...inputs, Shell }, context).model;
    // Build secrets such as tokens differ between checkouts, so ignore their effect on the build.
    const part = buildSecretNames.includes(name) ? runtimePart : wholeService;
    return (
      !isDeepStrictEqual(old.backup, model.backup) ||
      differingServices(context.stack, services, [old, model], part).length > 0
    );
  });
}
