import assert from "node:assert/strict";
import type { Container } from "./programs.ts";
import { type Key, keys, type Values } from "./project.ts";

/** A scheduled run starts within this time after the full minute. */
const scheduleDelayMaxMs = 2_000;

/** What a command asks for. */
export interface Request {
  /** The values that must run if it succeeds. They replace all earlier ones. */
  readonly writes?: Values;
  /** These take precedence for one deploy, unless they have been replaced. */
  readonly shell?: Values;
  /** The content of the config in the checkout that deploys. */
  readonly site?: string | undefined;
  readonly rollsBack?: "stack" | "service";
  /** The values that it may bring, even if they were replaced. */
  readonly offers?: Values;
  /** Whether it asks for the values of an earlier release or revision. */
  readonly restores?: boolean;
  /** The job that it may run once. */
  readonly runs?: { readonly service: string; readonly version: number };
}

/** Remembers the values that have run and the migrations. No value is ever used for two keys. */
export class Oracle {
  readonly #seen = new Map<string, Key>();
  readonly #replaced = new Set<string>();
  readonly #everReplaced = new Set<string>();
  /** The last value that was written for each key. */
  readonly #written: Values = {};
  #isSiteDeployed = false;
  #newestMigration = 0;
  #scheduledMinute = 0;

  isReplaced(value: string | undefined): boolean {
    return this.#replaced.has(value ?? "");
  }

  /** Checks the containers that have started since the last command ended. */
  checkStarts(started: readonly Container[], request: Request): void {
    for (const { service, values } of started)
      for (const key of keys)
        assert.ok(
          !this.isReplaced(values[key]) || this.#isAsked(key, values[key], request),
          `a replaced value has returned: ${values[key]} in ${service}`,
        );
    const runs = started.filter((one) => one.service !== "web" && !this.#isScheduled(one));
    for (const [at, run] of runs.entries()) this.#checkRun(run, at === 0 ? request : {});
  }

  /** Checks what `web` runs after a command has succeeded, and notes which values it has replaced. */
  checkSuccess(running: Values, request: Request): void {
    if (request.writes?.site) this.#isSiteDeployed = false;
    if (request.site === running.site) this.#isSiteDeployed = true;
    for (const key of keys) {
      const [value = "", inShell] = [running[key], request.shell?.[key]];
      const isNew = request.offers?.[key] === value && !this.#seen.has(value);
      const written = request.writes?.[key] ?? (isNew ? value : undefined);
      const mustHold = inShell && (inShell === value || !this.#everReplaced.has(inShell));
      const wanted = (mustHold ? inShell : written) ?? value;
      assert.ok(value === wanted, `a rotation is not in effect: ${value} runs, not ${wanted}`);
      this.#seen.set(value, key);
      for (const [earlier, owner] of this.#seen) {
        if (owner !== key) continue;
        if (this.#isAsked(key, earlier, request) && !written) this.#replaced.delete(earlier);
        else if (written && earlier !== value && earlier !== written)
          for (const set of [this.#replaced, this.#everReplaced]) set.add(earlier);
      }
      if (!written) continue;
      for (const kept of [written, value]) this.#replaced.delete(kept);
      this.#written[key] = written;
    }
  }

  #isAsked(key: Key, value: string | undefined, request: Request): boolean {
    const { writes, offers, shell, restores, rollsBack } = request;
    if (restores || [writes?.[key], offers?.[key]].includes(value)) return true;
    // Earlier code may need a variable that has been removed, and a shell may take over from the store.
    if (this.#written[key] === `no ${key}`) return Boolean(rollsBack) || shell?.[key] === value;
    // A version from before a variable was added need not get it.
    if (value === `no ${key}` && rollsBack) return true;
    // A config goes back with the code. Only a stack's rollback keeps what `config update` has written, until
    // a deploy brings the same content.
    if (key !== "site" || !rollsBack) return false;
    return (
      rollsBack === "service" || !this.#written[key]?.includes("-set-") || this.#isSiteDeployed
    );
  }

  #isScheduled({ service, startMs }: Container): boolean {
    const minute = Math.floor(startMs / 60_000);
    const isDue = minute > this.#scheduledMinute && startMs % 60_000 < scheduleDelayMaxMs;
    if (service !== "report" || !isDue) return false;
    this.#scheduledMinute = minute;
    return true;
  }

  #checkRun({ service, version }: Container, { runs }: Request): void {
    const isAsked = runs?.service === service && runs.version === version;
    const isOlder = service === "migrate" && version < this.#newestMigration;
    assert.ok(
      isAsked,
      `${isOlder ? "an older migration" : "a job"} has run unasked: ${service} in version ${version}`,
    );
    if (service === "migrate") this.#newestMigration = Math.max(this.#newestMigration, version);
  }
}

export function checkCancelled(containers: readonly Container[]): void {
  const going = containers.find(({ service, isUp }) => service === "migrate" && isUp);
  assert.ok(!going, `a run has outlived its cancelled release: version ${going?.version}`);
}

/** A deploy may be asked only about the private files that are new to the stack. */
export function checkRefusal(names: readonly string[], newFiles: readonly string[]): void {
  const needless = names.filter((name) => !newFiles.some((file) => name === `values:${file}`));
  assert.ok(needless.length === 0, `a deploy asks needlessly: ${needless}`);
}
