import type { ReleaseJson } from "../../api/wire/release.ts";
import type { InputFileJson } from "../../api/wire/variables.ts";
import { assert } from "../../base/assert.ts";
import { groupBy } from "../../base/lists.ts";
import {
  type Checkout,
  isCiCheckout,
  isSameCheckout,
  isSender,
  senderOfRelease,
} from "../checkout/checkout.ts";
import { abbreviateNames, type Finding, flagsText } from "../undo-checks/finding.ts";
import { gitOwner, sourceTitle, type VariableSource } from "./sources.ts";

/** A variable whose value a deploy would add, change or remove. A side without a value has no source. */
export interface VariableChange {
  readonly name: string;
  readonly from: VariableSource | undefined;
  readonly to: VariableSource | undefined;
  /** Whether the new source already supplies other running variables. */
  readonly isKnownSource: boolean;
  /** Whether the line is missing from this checkout's private copy of the file that supplied it. */
  readonly isLineMissing: boolean;
  /** Whether the value changes in a private file that the last deploy had in another checkout's version. */
  readonly replacesForeignFile: boolean;
  /** The `--env-file`s of the last deploy, if this deploy reads others, and so no longer finds the old value. */
  readonly previousEnvFiles: readonly string[] | undefined;
}

/** The checkout that deploys. */
export interface Deployer {
  /** Whether a recorded checkout name refers to it. */
  is(checkout: string): boolean;
  /** Whether all of the stack's retained releases, and all recorded lines of private files, came from it. */
  readonly isOnlyOne: boolean;
  /** Whether the current release came from it. */
  readonly wasLast: boolean;
  readonly isCi: boolean;
}

/** Describes the checkout that deploys. */
export function deployerOf(
  checkout: Pick<Checkout, "name" | "repoRoot">,
  releases: readonly Pick<ReleaseJson, "Place" | "State">[],
  recorded: readonly InputFileJson[],
): Deployer {
  const is = (name: string) =>
    name !== "" && (isSender(checkout, name) || isSameCheckout(name, checkout.name));
  const senders = releases.flatMap(({ Place }) => (Place ? senderOfRelease(Place) : []));
  const owners = recorded
    .flatMap(({ Owner, LineOwners = {} }) => [Owner, ...Object.values(LineOwners)])
    .filter((owner) => owner !== "" && owner !== gitOwner);
  const current = releases.find(({ State }) => State === "deployed");
  return {
    is,
    isOnlyOne: [...senders, ...owners].every(is),
    isCi: isCiCheckout(checkout.name),
    wasLast: is(senderOfRelease(current?.Place)),
  };
}

/** Why the guard reports a change: the deploy lacks an input of the last one, or a personal source takes over. */
export type Cause =
  "missing-shell" | "other-env-files" | "shell" | "private-file" | "recorded-file";

type ReportedChange = VariableChange & { readonly cause: Cause };

/**
 * The guard's rule for variables. A change is reported if the deploy lacks the old value's source, or if the deployer's
 * shell or private file takes over from another source. Changes that Git or the store decide are not.
 */
export function causeOf(change: VariableChange, deployer: Deployer): Cause | undefined {
  const { from, to, isKnownSource, isLineMissing, previousEnvFiles } = change;
  if (from?.kind === "shell") return to?.kind === "shell" ? undefined : "missing-shell";
  const isExpected = from === undefined && (isKnownSource || deployer.isOnlyOne);
  if (to?.kind === "shell") {
    // The team configures the shell of CI, which may add variables. A script that always passes a variable must also go
    // on after `skep env set` has replaced its value once.
    const isUsual =
      from === undefined
        ? deployer.isCi
        : from.kind === "store" && from.path === "" && deployer.wasLast;
    return isExpected || isUsual ? undefined : "shell";
  }
  if (previousEnvFiles) return "other-env-files";
  const isOwn = (source: VariableSource | undefined) =>
    source?.kind === "private" && deployer.is(source.checkout);
  if (isExpected || deployer.isOnlyOne || isOwn(from)) return undefined;
  if (isOwn(to) || isLineMissing) return "private-file";
  // A commit may uncover a line that another checkout's file had below it, and that nobody was asked about.
  return from?.kind === "git" && to?.kind === "private" ? "recorded-file" : undefined;
}

/** One finding for each group of changes with the same cause and sources. */
export function variableFindings(stack: string, changes: readonly ReportedChange[]): Finding[] {
  const groups = groupBy(changes, ({ cause, from, to }) => JSON.stringify([cause, from, to]));
  return [...groups.values()].flatMap(([first, ...rest]): Finding | [] => {
    if (first === undefined) return [];
    const names = [...new Set([first, ...rest].map(({ name }) => name))];
    const isAboutFile = first.cause === "private-file" || first.cause === "recorded-file";
    return {
      kind: isAboutFile ? "variable" : "sources",
      text: `${summaryOf(first, names)}; ${adviceOf(stack, first, names)}`,
      isOptIn: [first, ...rest].every(isOptIn),
    };
  });
}

// `refuse` covers a forgotten input, the shell above an env file, and the replacement of another checkout's file.
function isOptIn({ cause, from, replacesForeignFile }: ReportedChange): boolean {
  switch (cause) {
    case "missing-shell":
    case "other-env-files":
      return false;
    case "shell":
      return from === undefined || (from.kind === "store" && from.path === "");
    case "private-file":
      return !replacesForeignFile;
    case "recorded-file":
      return true;
  }
}

function summaryOf({ cause, from, to }: ReportedChange, names: readonly string[]): string {
  const list = abbreviateNames(names);
  const origin = from && `, which the last deploy took from ${sourceTitle(from)}`;
  if (to === undefined) return `has no value for ${list}${origin}`;
  const source =
    cause !== "recorded-file" && to.kind === "private" ? `the private ${to.path}` : sourceTitle(to);
  return origin ? `takes ${list} from ${source}${origin}` : `adds ${list} from ${source}`;
}

function adviceOf(
  stack: string,
  { cause, from, to, isLineMissing, previousEnvFiles = [] }: ReportedChange,
  names: readonly string[],
): string {
  switch (cause) {
    case "missing-shell":
      return `set it in the shell again, or store it with \`skep env set -p ${stack} ${names[0]}\``;
    case "shell":
      return `to do as before, run \`unset ${names.join(" ")}\``;
    case "other-env-files":
      return `to do as before, give ${flagsText("--env-file", previousEnvFiles)}`;
    case "recorded-file":
      return `to choose the value, run \`skep env set -p ${stack} ${names[0]}\``;
    case "private-file": {
      const file = isLineMissing ? from : to;
      assert(file?.kind === "private", "the cause is a private file");
      return `to keep what runs, deploy without your ${file.path}`;
    }
  }
}
