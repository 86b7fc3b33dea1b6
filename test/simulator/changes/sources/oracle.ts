import assert from "node:assert/strict";
import type { Values } from "../../../support/changes/project.ts";
import type { User } from "../../../support/changes/steps.ts";
import { accessRule, type SourcesAction } from "./scenario.ts";

// Each value begins with its origin: "git", "live" (production's `.env`), "set", "dev" (a colleague's `.env`) or "shell".

const liveFile = /^\.env of .*(owner|ci)$/;

export interface Production {
  readonly env: Values;
  /** The route of the web service with its options, or "". */
  readonly route: string;
  /** The version of each run of the migration, oldest first. */
  readonly migrations: readonly string[];
}

/** What a command has asked for and printed. */
export interface Request {
  readonly kind: SourcesAction["kind"];
  /** Whether it asks for this value of a variable. Undefined is its removal. */
  asksFor(name: string, value: string | undefined): boolean;
  readonly warnings: readonly string[];
}

/** No value reaches or leaves production unless the user asked for it or was told. */
export function checkValues(before: Production, after: Production, request: Request): void {
  for (const name of Object.keys({ ...before.env, ...after.env })) {
    const value = after.env[name];
    if (value === before.env[name] || request.asksFor(name, value)) continue;
    assert.ok(
      request.warnings.some((text) => new RegExp(`\\b${name}\\b`).test(text)),
      `a value has ${value ? "reached" : "left"} production unasked: ${name}=${value ?? before.env[name]}`,
    );
  }
}

/** A development value needs an answer that names its file, if it is the first one or replaces one of production's. */
export function checkAnswered(before: Production, after: Production, line: string): void {
  const replacesLive = Object.entries(after.env).some(
    ([name, value]) => value.startsWith("dev") && before.env[name]?.startsWith("live"),
  );
  if (!replacesLive && (runsFrom(before, "dev") || !runsFrom(after, "dev"))) return;
  assert.match(
    line,
    /--accept values:\.env/,
    "a new source has reached production without an answer",
  );
}

/** Who is refused, and what runs at the time. */
export interface Refusal {
  readonly refuses: boolean;
  readonly user: User;
  readonly production: Production;
  /** The source of each running variable. */
  readonly sources: Values;
  /** Whether CI has a `.env`, and whether it has deployed all running values from it. */
  readonly ciCopy: "none" | "new" | "deployed";
}

/** By default, a deploy is refused only for a private file that is new, or that overrides another checkout's. */
export function checkRefusal(
  flags: string,
  { refuses, user, production, sources, ciCopy }: Refusal,
): void {
  if (refuses) return;
  assert.equal(flags, "--accept values:.env", "a harmless command is refused");
  const isShared = Object.values(sources).some((source) => liveFile.test(source));
  const mayBeAsked = {
    owner: true,
    colleague: isShared || !runsFrom(production, "dev"),
    ci: ciCopy === "new",
  };
  assert.ok(mayBeAsked[user], `a known source is refused: ${user}`);
}

/** Whether all of these values run, and come from a checkout's copy of production's `.env`. */
export function runsFile(file: Values, { env }: Production, sources: Values): boolean {
  return Object.entries(file).every(
    ([name, value]) => env[name] === value && liveFile.test(sources[name] ?? ""),
  );
}

/** Clearing the store never brings a development value that has not run before. `everRan` has entries `NAME=value`. */
export function checkFallbacks(
  { env }: Production,
  { kind }: Request,
  everRan: ReadonlySet<string>,
): void {
  if (kind !== "clear") return;
  for (const [name, value] of Object.entries(env))
    assert.ok(
      !value.startsWith("dev") || everRan.has(`${name}=${value}`),
      `an overridden value has become the fallback: ${name}=${value}`,
    );
}

/** The route has its access rule, as every commit has written it, and leaves only with a warning. */
export function checkRoute(before: Production, after: Production, { warnings }: Request): void {
  assert.ok(
    after.route === "" || after.route.includes(accessRule),
    `the site is public: ${after.route}`,
  );
  if (before.route !== "" && after.route === "")
    assert.match(warnings.join(), /site\.test/, "the route has left without a warning");
}

/** `skep env` runs the migration only in the version of its last run. */
export function checkMigrations(before: Production, after: Production, { kind }: Request): void {
  if (!["set", "unset", "clear", "import"].includes(kind)) return;
  assert.equal(after.migrations.at(-1), before.migrations.at(-1), "another version has migrated");
}

/** `skep env ls` shows each running variable with a source from which its value can have come. */
export function checkListing({ env }: Production, sources: Values): void {
  const patterns: Record<string, RegExp> = {
    git: /^defaults\.env in Git$/,
    live: /^the imported \.env$|^\.env of .*(owner|ci)$/,
    set: /^the store$/,
    dev: /^\.env of .*colleague$/,
    shell: /^the shell$/,
  };
  for (const [name, value] of Object.entries(env))
    assert.match(
      sources[name] ?? "",
      patterns[value.replace(/-.*/, "")] ?? /^never$/,
      `env ls has a wrong source: ${name}=${value} from "${sources[name]}"`,
    );
}

function runsFrom({ env }: Production, origin: string): boolean {
  return Object.values(env).some((value) => value.startsWith(origin));
}
