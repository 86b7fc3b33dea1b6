import { groupBy } from "../../base/lists.ts";
import { abbreviateNames, type Finding, valuesName } from "../undo-checks/finding.ts";
import { sourceTitle, type VariableSource } from "./sources.ts";

/** A variable whose value a deploy would add, change or remove. A side without a value has no source. */
export interface VariableChange {
  readonly name: string;
  readonly from: VariableSource | undefined;
  readonly to: VariableSource | undefined;
  /** This checkout's private file that gives the new value, or that lacks the line of the old one. */
  readonly ownFile: string | undefined;
  /** Whether this checkout is a co-owner of the old value's file. */
  readonly isCoOwned: boolean;
}

/** The checkout that deploys. */
export interface Deployer {
  /** Whether a recorded checkout name refers to it. */
  is(checkout: string): boolean;
  /** Whether the stack has had this checkout's private file as a source. */
  hasSupplied(path: string): boolean;
}

/**
 * The causes of the changes that a checkout's own file makes, gravest first. The first two are harmful. An "edit" is
 * only listed along with one of the others.
 */
const ownFileCauses = ["new-source", "foreign-value", "co-owned-value", "edit"] as const;

/** Why the guard reports a change. */
export type Cause = (typeof ownFileCauses)[number] | "missing-shell" | "uncovered";

type ReportedChange = VariableChange & { readonly cause: Cause };

/** The guard's rule for variables. What Git, the store or this deploy's shell decides is never reported. */
export function causeOf(
  { from, to, ownFile, isCoOwned }: VariableChange,
  deployer: Deployer,
): Cause | undefined {
  const isForeign = (source: VariableSource | undefined) =>
    source?.kind === "private" && source.checkout !== "" && !deployer.is(source.checkout);
  if (to?.kind === "shell") return undefined;
  if (ownFile !== undefined && !deployer.hasSupplied(ownFile)) return "new-source";
  if (from?.kind === "shell") return "missing-shell";
  if (ownFile !== undefined && isForeign(from))
    return isCoOwned ? "co-owned-value" : "foreign-value";
  if (ownFile !== undefined) return "edit";
  // A commit may uncover a line that another checkout's file had below it, and that nobody was asked about.
  return from?.kind === "git" && isForeign(to) ? "uncovered" : undefined;
}

export function isAboutOwnFile({ cause }: { readonly cause: Cause | undefined }): boolean {
  return ownFileCauses.some((candidate) => candidate === cause);
}

/** One finding for each of the checkout's files, and one for each other group of changes with the same cause and sources. */
export function variableFindings(stack: string, changes: readonly ReportedChange[]): Finding[] {
  const groups = groupBy(changes, (change) =>
    JSON.stringify(
      isAboutOwnFile(change) ? change.ownFile : [change.cause, change.from, change.to],
    ),
  );
  return [...groups.values()].flatMap((group) => {
    const [gravest = group[0]] = ownFileCauses.flatMap((cause) =>
      group.filter((change) => change.cause === cause),
    );
    return (gravest && findingOf(stack, gravest, group)) ?? [];
  });
}

/** Whether the shell takes over from an env file. That is worth a warning, but `TAG=1 skep deploy` is never asked. */
export function isShadowed({ from, to }: VariableChange): boolean {
  return to?.kind === "shell" && (from?.kind === "git" || from?.kind === "private");
}

function findingOf(
  stack: string,
  { cause, name, from, to, ownFile = "" }: ReportedChange,
  all: readonly ReportedChange[],
): Finding | undefined {
  if (cause === "edit") return undefined;
  const list = abbreviateNames([...new Set(all.map((change) => change.name))]);
  if (cause !== "missing-shell" && cause !== "uncovered") {
    const reason =
      from && cause !== "new-source"
        ? `overrides values from ${sourceTitle(from)}`
        : "supplies none of the running values";
    const text = `changes ${list} with this checkout's private ${ownFile}, which ${reason}; to keep what runs, deploy without your ${ownFile}`;
    return cause === "co-owned-value"
      ? { kind: "variable", text }
      : { kind: "values", name: valuesName(ownFile), text };
  }
  const command = `\`skep env set -p ${stack} ${name}\``;
  const advice = {
    "missing-shell": `set it in the shell again, or store it with ${command}`,
    uncovered: `to choose the value, run ${command}`,
  }[cause];
  const source =
    to?.kind === "private" && ownFile ? `the private ${to.path}` : to && sourceTitle(to);
  const effect = source ? `takes ${list} from ${source}` : `has no value for ${list}`;
  const origin = from ? `, which the last deploy took from ${sourceTitle(from)}` : "";
  return { kind: "variable", text: `${effect}${origin}; ${advice}` };
}
