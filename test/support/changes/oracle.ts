import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import type { Seen, SeenService } from "./observe.ts";
import {
  type Commit,
  daemons,
  type EnvFiles,
  job,
  type Project,
  tool,
  type Values,
} from "./project.ts";

/** What `skep env` and the owner's deploys have stored. */
export interface Stored {
  readonly set: Values;
  readonly imported: EnvFiles;
  readonly removed: Set<string>;
}

/** What the team has asked to run. */
export interface Asked {
  readonly commit: Commit;
  /** The number of the last commit whose deploy has changed something. */
  readonly madeBy: number;
  /** Those in Git. */
  readonly files: EnvFiles;
  readonly stored: Stored;
  /** What Docker's client has added, by "SERVICE label", "SERVICE variable" and "SERVICE mount". */
  readonly byHand: Values;
}

/** The value of a line that `env unset` has removed. */
export const noValue = "(unset)";

/** The lines of an env file that count. */
function linesOf({ files, stored }: Asked, path: string): Values {
  const lines = Object.entries({ ...files[path], ...stored.imported[path] });
  return Object.fromEntries(
    lines.map(([name, value]) => [name, stored.removed.has(name) ? noValue : value]),
  );
}

/** The first part of the promise: what was asked for runs. */
export function checkRuns(
  project: Project,
  asked: Asked,
  before: Seen,
  after: Seen,
  withTool: boolean,
): void {
  const { set } = asked.stored;
  const active = Object.entries(project.services).filter(([name]) => withTool || name !== tool);
  const isNamed = (variable: string) =>
    active.some(
      ([, { uses, mounts, networks, envFiles }]) =>
        [...uses, ...mounts, ...networks].includes(variable) ||
        envFiles.some((path) => variable in linesOf(asked, path)),
    );
  for (const [name, { envFiles, uses, mounts, networks, isBuilt }] of active) {
    const seen = after.services[`shop_${name}`];
    assert.ok(seen, `service ${name} is missing`);
    const [hand, handMount] = [asked.byHand[`${name} variable`], asked.byHand[`${name} mount`]];
    const wanted: Values = Object.assign(
      { ...(isBuilt && { CODE: String(asked.commit.code) }), ...(hand && { HAND: hand }) },
      handMount && { MOUNT_HAND: "" },
      ...envFiles.map((path) => valuesOf(asked, path)),
    );
    for (const [prefix, variables] of Object.entries({
      USED: uses,
      MOUNT: mounts,
      NETWORK: networks,
    }))
      for (const variable of variables)
        wanted[`${prefix}_${variable}`] =
          set[variable] ?? valuesOf(asked, ".env")[variable] ?? "none";
    // A variable that the project does not name may go to any service with env files, and then stays there.
    for (const [variable, value] of Object.entries(envFiles.length > 0 ? set : {})) {
      const mayHave =
        !isNamed(variable) ||
        envFiles.includes(".env") ||
        before.services[`shop_${name}`]?.env[variable];
      if (mayHave && variable in seen.env) wanted[variable] = value;
    }
    assert.deepEqual({ [name]: seen.env }, { [name]: wanted });
    if (daemons.includes(name))
      assert.deepEqual(
        [name, seen.labels["commit"], seen.restarts, seen.labels["HAND"]],
        [name, String(asked.commit.label), asked.commit.label + 1, asked.byHand[`${name} label`]],
      );
  }
}

/**
 * The second part: only a service of `stack` whose container differs gets a new task. `named` may get one in any case.
 * `envByTask` collects what each task ran with, because a rollback changes a job's spec without running it.
 */
export function checkRestarts(
  stack: string,
  before: Seen,
  after: Seen,
  named: string | undefined,
  envByTask: Map<string, Values>,
): void {
  for (const [name, old] of Object.entries(before.services)) {
    const now = after.services[name];
    if (old.newestTask && !envByTask.has(old.newestTask)) envByTask.set(old.newestTask, old.env);
    if (!name.startsWith(`${stack}_`))
      assert.deepEqual(now, old, `${name} of another stack has changed`);
    if (!now?.newestTask || now.newestTask === old.newestTask || name === `${stack}_${named}`)
      continue;
    assert.ok(name !== `shop_${tool}`, `${name} has run again, although no command named it`);
    assert.notDeepEqual(
      [now.env, now.env],
      [old.env, envByTask.get(old.newestTask) ?? old.env],
      `${name} has ${name.endsWith(job) ? "run again" : "restarted"} with the same container`,
    );
  }
  if (stack !== "shop")
    assert.deepEqual([after.production, after.taggedCode], [before.production, before.taggedCode]);
}

/** The third part: the dry run has named exactly the services that changed. */
export function checkForetold(dryRun: string, before: Seen, after: Seen): void {
  const told = [...dryRun.matchAll(/^[-+~] service (\w+)/gm)].map(([, name]) => name);
  const gist = (service: SeenService | undefined) =>
    service && [service.env, service.labels, service.newestTask];
  const changed = Object.keys({ ...before.services, ...after.services }).filter(
    (name) => !isDeepStrictEqual(gist(before.services[name]), gist(after.services[name])),
  );
  assert.deepEqual({ told: new Set(told) }, { told: new Set(changed) });
}

function valuesOf(asked: Asked, path: string): Values {
  const { set } = asked.stored;
  const lines = Object.entries(linesOf(asked, path))
    .map(([name, value]) => [name, set[name] ?? value] as const)
    .filter(([, value]) => value !== noValue);
  const own = new Map(lines);
  return Object.fromEntries(
    lines.map(([name, value]) => [
      name,
      value.replace(/\$\{(\w+):-none\}/, (_, used) => set[used] ?? own.get(used) ?? "none"),
    ]),
  );
}
