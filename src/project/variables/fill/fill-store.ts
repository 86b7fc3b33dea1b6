import { valueDigest } from "../../../api/syntax/variables/digest.ts";
import { withMarks, withoutOverrides, withStoredFile } from "../edit-stored.ts";
import {
  blankAssignments,
  linesIn,
  onlyAssignments,
  placeholdersIn,
  valuesIn,
  withoutNames,
  withPlaceholders,
  writtenValuesIn,
} from "../env-texts.ts";
import { layeredText } from "../layered-text.ts";
import { importedAt, importedFile, isDeployed, markOf, overridesOf } from "../stored-files.ts";
import { judgeLine, type LineState, type Verdict } from "./judge-line.ts";
import { digestsOf, type Store, withSource } from "./source-records.ts";

/** A "setting", such as a build's token, may differ between checkouts. An "unused" line stays in the checkout. */
export type LineUse = "value" | "setting" | "unused";

/** A checkout's env file that Git does not track. */
export interface PrivateFile {
  readonly path: string;
  readonly text: string;
  /** Undefined if every line is a value. */
  readonly useOf?: (name: string) => LineUse;
}

export interface Filler {
  readonly checkout: string;
  /** The result is only read, not stored. It then has every line that is no assignment, for the parser to report. */
  readonly isTrial: boolean;
}

/** What a deploy does with the lines of one file, by name. */
export interface FileOutcome {
  readonly path: string;
  readonly applied: readonly string[];
  /** The applied values that need an answer. */
  readonly claimed: readonly string[];
  readonly kept: readonly string[];
  /** The variables that stay stored, although their lines were deleted. */
  readonly undeleted: readonly string[];
}

interface JudgedLine extends LineState {
  readonly name: string;
  readonly use: LineUse;
  readonly digest: string;
  readonly verdict: Verdict;
  /** It differs from the stored file's line, and not only from a value that overrides that. */
  readonly isForeign: boolean;
}

/** Writes the lines that have changed at their source into the store. */
export function fillStore(
  before: Store,
  files: readonly PrivateFile[],
  filler: Filler,
): { readonly store: Store; readonly outcomes: readonly FileOutcome[] } {
  let store = before;
  const outcomes = files.map((file) => {
    const lines = judgeFile(before, file, filler);
    store = withLines(store, file, lines, filler);
    const digests = nextDigests(before, file, lines, filler);
    store = withSource(store, { Checkout: filler.checkout, Path: file.path }, digests);
    const values = lines.filter(({ use }) => use === "value");
    return {
      path: file.path,
      applied: namesWith(values, "apply", "claim"),
      claimed: namesWith(values, "claim"),
      kept: namesWith(
        values.filter(({ digest }) => digest !== ""),
        "keep",
      ),
      undeleted: namesWith(
        values.filter(({ line }) => line === "deleted"),
        "keep",
      ),
    };
  });
  return { store, outcomes };
}

/** Forgets what deploys have stored for a file that Git now tracks. Imported lines stay. */
export function withoutDeployedLines(store: Store, path: string): Store {
  const file = importedAt(store, path);
  const names = [...linesIn(file?.Text ?? "").keys()].filter((name) => isDeployed(store, name));
  if (file === undefined || names.length === 0) return store;
  const Text = withoutNames(file.Text, [...names, ...placeholdersIn(file.Text)]);
  const Sources = (store.Sources ?? []).filter(({ Path }) => Path !== path);
  return { ...withStoredFile(store, importedFile(file.Kind, path, Text)), Sources };
}

function namesWith(lines: readonly JudgedLine[], ...verdicts: Verdict[]): string[] {
  return lines.flatMap(({ name, verdict }) => (verdicts.includes(verdict) ? name : []));
}

function judgeFile(store: Store, file: PrivateFile, { checkout }: Filler): JudgedLine[] {
  const storedText = importedAt(store, file.path)?.Text ?? "";
  const [local, stored] = [writtenValuesIn(file.text), writtenValuesIn(storedText)];
  const [values, unset] = [valuesIn(file.text), placeholdersIn(storedText)];
  const overrides = new Map(Object.entries(overridesOf(store)));
  const recorded = digestsOf(store, checkout, file.path);
  const storeOf = (name: string): LineState["store"] => {
    if (overrides.has(name) || markOf(store, name) === "removed") return "chosen";
    if (stored.has(name)) return isDeployed(store, name) ? "deployed" : "chosen";
    return unset.includes(name) ? "unset" : "none";
  };
  return [...new Set([...local.keys(), ...recorded.keys()])].flatMap((name) => {
    const digestOf = (value: string | undefined) =>
      value === undefined ? "" : valueDigest(name, value);
    const [digest, storedDigest] = [digestOf(local.get(name)), digestOf(stored.get(name))];
    const last = recorded.get(name);
    const use = last === undefined ? (file.useOf?.(name) ?? "value") : "value";
    if (use === "unused") return [];
    const override = overrides.get(name);
    const state: LineState = {
      line: historyOf(last, digest),
      store: storeOf(name),
      agrees: override === undefined ? digest === storedDigest : override === values.get(name),
      agreed: last === (override === undefined ? storedDigest : digestOf(override)),
      isReplaced: store.Replaced?.includes(digestOf(values.get(name))) ?? false,
      // An empty file is more likely a missing secret of a CI job than an edit.
      isKnownSource: recorded.size > 0 && local.size > 0,
    };
    const verdict = judgeLine(state);
    const isForeign = verdict === "keep" && state.line === "new" && digest !== storedDigest;
    return { ...state, name, use, digest, verdict, isForeign };
  });
}

function historyOf(last: string | undefined, digest: string): LineState["line"] {
  if (last === undefined) return "new";
  if (last === digest) return "unchanged";
  return digest === "" ? "deleted" : "edited";
}

function withLines(
  store: Store,
  { path, text, useOf }: PrivateFile,
  lines: readonly JudgedLine[],
  { isTrial }: Filler,
): Store {
  const { Kind = "env", Text: storedText = "" } = importedAt(store, path) ?? {};
  const [local, stored] = [linesIn(text), writtenValuesIn(storedText)];
  const applied = namesWith(lines, "apply", "claim");
  const taken = new Set(
    [...applied, ...namesWith(lines, "same")].filter((name) => local.has(name)),
  );
  const added = [...taken].filter((name) => !stored.has(name));
  // A file that supplies every line also decides their order.
  const isWhole = [...stored.keys()].every((name) => taken.has(name));
  const left = [...local.keys()].filter((name) => !taken.has(name));
  const [storedLines, overrides] = [linesIn(storedText), overridesOf(store)];
  // An overridden line still says which services get the variable.
  const placed = namesWith(lines, "keep").filter(
    (name) => left.includes(name) && !storedLines.has(name) && Object.hasOwn(overrides, name),
  );
  if (applied.length + added.length + placed.length === 0 && !isWhole && !isTrial) return store;
  const own =
    isTrial || (useOf === undefined && left.length === 0)
      ? blankAssignments(text, left)
      : onlyAssignments(text, (name) => taken.has(name));
  const deleted = applied.filter((name) => !local.has(name));
  const places = withPlaceholders(
    onlyAssignments(text, (name) => placed.includes(name)),
    placed,
  );
  const base = `${withPlaceholders(storedText, deleted)}\n${places}`;
  const file = importedFile(Kind, path, layeredText(base, own));
  // What was imported stays so, because other checkouts' copies of an imported line need no answer.
  const isImported = (name: string) =>
    markOf(store, name) === undefined &&
    store.Imports.Files.some(({ Values }) => Object.hasOwn(Values, name));
  const overridden = lines.flatMap(({ name, verdict, store: had }) =>
    verdict === "same" && had === "chosen" ? name : [],
  );
  const deployed = [...applied, ...added].filter(
    (name) => local.has(name) && !isImported(name) && !overridden.includes(name),
  );
  return withMarks(withStoredFile(withoutOverrides(store, applied), file), deployed, "deployed");
}

// A line that merely agrees joins the source only if the whole file does. Otherwise it is a developer's own file, whose
// next edit must not reach the stack.
function nextDigests(
  store: Store,
  { path, text }: PrivateFile,
  lines: readonly JudgedLine[],
  { checkout }: Filler,
): Map<string, string> {
  const digests = digestsOf(store, checkout, path);
  const values = lines.filter(({ use }) => use === "value");
  const local = linesIn(text);
  const hasAllLines = Object.keys(importedAt(store, path)?.Values ?? {}).every((name) =>
    local.has(name),
  );
  const joins =
    !values.some(({ isForeign }) => isForeign) &&
    (digests.size > 0 || hasAllLines || namesWith(values, "claim").length > 0);
  for (const { name, digest, line, verdict } of values) {
    const isApplied = verdict === "apply" || verdict === "claim";
    const isSeen = line === "new" ? joins : verdict === "same" || !digest;
    if (isApplied || isSeen) digests.set(name, digest);
  }
  return digests;
}
