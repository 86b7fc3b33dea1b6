import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import type { Values } from "../../../support/changes/project.ts";
import { evaluate, type Inputs, type Store, select, without } from "./inputs.ts";
import type { Observation } from "./observe.ts";
import {
  buildVariables,
  envFileValues,
  overrideFile,
  type Project,
  productionEnvFile,
} from "./project.ts";
import type { Deploy } from "./scenario.ts";
import { checkNotWarned, checkRefused, checkWarned, differingSources } from "./slips.ts";

/** What a command has done. */
export interface Outcome {
  readonly before: Observation;
  readonly after: Observation;
  readonly output: string;
  readonly warnings: readonly string[];
}

interface Release {
  readonly inputs: ReadonlyMap<string, Inputs>;
  readonly lastDeploy: Inputs | undefined;
  readonly services: Observation;
  readonly store: Store;
}

/** Remembers the inputs of each service, and checks each command against them. It uses no code of the product. */
export class Oracle {
  stored: Values = {};
  readonly releases = new Map<number, Release>();
  readonly #project: Project;
  #dotenv: Values = {};
  /** The variables that a shell has sent, and those of them that `env set` has replaced since. */
  readonly #sent = new Set<string>();
  readonly #replaced = new Set<string>();
  #inputs = new Map<string, Inputs>();
  #lastDeploy: Inputs | undefined;

  constructor(project: Project) {
    this.#project = project;
  }

  recordRelease(number: number, services: Observation): void {
    this.releases.set(number, {
      inputs: new Map(this.#inputs),
      lastDeploy: this.#lastDeploy,
      services,
      store: this.releases.get(number)?.store ?? this.#store,
    });
  }

  /** `forced` has the services that were built with `--pull` or `--no-cache`. */
  checkDeploy(
    { named, flag }: Deploy,
    sent: Inputs,
    forced: readonly string[],
    outcome: Outcome,
  ): void {
    const given = this.#withoutReplacedShell(sent);
    this.#dotenv = this.#dotenvAfter(given);
    for (const name of Object.keys(sent.shell)) this.#sent.add(name);
    const { before, after } = outcome;
    const { services } = this.#project;
    const targets =
      named ?? Object.keys(services).filter((name) => name !== "proxy" || given.hasOverride);
    const dependencies = targets.flatMap((name) => services[name]?.dependsOn ?? []);
    const covered = [...targets, ...(flag === "--no-deps" ? [] : dependencies)];
    const builders = targets.flatMap((name) => services[name]?.builder ?? []);
    const previous = new Map(this.#inputs);
    if (!named) this.#inputs.clear();
    for (const name of new Set(covered)) {
      const builder = services[name]?.builder ?? name;
      const hasFlag = builders.includes(builder);
      const inputs = hasFlag ? given : { ...given, buildArgs: {} };
      const wanted = this.#evaluate(name, inputs);
      const withImageOf = (owner: string) => ({
        ...wanted,
        ...select(before[owner]?.values, "image"),
      });
      // As in Compose, --no-build also holds for dependencies.
      const options = flag === "--no-build" ? [withImageOf(name), withImageOf(builder)] : [wanted];
      // A deploy that leaves out the builder may take the stack's last build.
      if (!covered.includes(builder)) options.push(withImageOf(builder));
      // A secret stays if its own source has not changed, although a shell has brought another content.
      if (this.#sent.size > 0 && outcome.output.includes("Kept secret"))
        options.push({ ...wanted, ...select(before[name]?.values, "secret") });
      checkValues("a deploy", name, after[name]?.values, options);
      assert.ok(after[name]?.task, `a deployed service does not run: ${name}`);
      if (flag === "-V" && targets.includes(name))
        assert.ok(after[name].task !== before[name]?.task, `a flag has no effect: ${name}`);
      else checkRestart(name, outcome);
      this.#inputs.set(name, inputs);
    }
    for (const name of forced)
      assert.ok(builders.includes(name), `a flag acts on a service that was not named: ${name}`);
    if (flag === "--pull" || flag === "--no-cache")
      for (const name of builders.filter((builder) => targets.includes(builder)))
        assert.ok(forced.includes(name), `a flag has no effect: ${name}`);
    checkUnchanged(outcome, [...covered, ...this.#checkRemoved(previous, after)]);
    this.#checkWarnings(previous, given, outcome, flag === "--no-build");
    this.#lastDeploy = given;
  }

  /** Checks `env set`, or without a value `env unset`. */
  checkVariable(variable: string, value: string | undefined, outcome: Outcome): void {
    const { before, after, output } = outcome;
    this.stored = value ? { ...this.stored, [variable]: value } : without(this.stored, variable);
    if (value && this.#sent.has(variable)) this.#replaced.add(variable);
    if (!value && variable in this.#dotenv) this.#dotenv = { ...this.#dotenv, [variable]: "none" };
    for (const [name, previous] of this.#inputs) {
      // A value from the shell counts for one deploy, so the command replaces it.
      const inputs = { ...previous, shell: without(previous.shell, variable) };
      const [old, wanted] = [before[name]?.values, this.#evaluate(name, inputs)];
      const required = this.#mayWait(name, inputs, variable) ? {} : select(wanted, variable);
      // Other stored values may catch up, as after a rollback.
      checkValues("a change of a variable", name, after[name]?.values, [
        { ...old, ...required },
        { ...wanted, ...select(old, "image") },
      ]);
      assert.ok(
        !before[name]?.task === !after[name]?.task,
        `a change of a variable starts or stops a service: ${name}`,
      );
      checkRestart(name, outcome);
      if (!isDeepStrictEqual(select(after[name]?.values, variable), select(wanted, variable)))
        assert.ok(/skep deploy|pending/.test(output), `a value waits without a note: ${name}`);
      this.#inputs.set(name, inputs);
    }
    checkUnchanged(outcome, [...this.#inputs.keys()]);
  }

  checkRollback(release: Release, restores: boolean, outcome: Outcome): void {
    const { before, after } = outcome;
    const previous = this.#inputs;
    [this.#inputs, this.#lastDeploy] = [new Map(release.inputs), release.lastDeploy];
    if (restores) {
      // A value that no release has applied is not undone.
      const applied = Object.keys([...this.releases.values()].at(-1)?.store.set ?? {});
      this.stored = { ...applied.reduce(without, this.stored), ...release.store.set };
      this.#dotenv = release.store.dotenv;
    }
    for (const [name, earlier] of this.#inputs) {
      const old = release.services[name]?.values ?? {};
      const inputs = restores ? earlier : this.#withoutReplacedShell(earlier);
      this.#inputs.set(name, inputs);
      const current = this.#evaluate(name, inputs);
      // A stored value stays, unless it is in the image. A variable that was removed since returns.
      const kept = Object.keys(this.stored)
        .filter((variable) => !this.#mayWait(name, inputs, variable))
        .map((variable) => select(current, variable));
      const options = restores
        ? [old]
        : [
            Object.assign({}, old, ...kept, select(before[name]?.values, "secret")),
            { ...current, ...select(old, "image") },
            this.#returningValues(name, inputs, release),
          ];
      checkValues("a rollback", name, after[name]?.values, options);
      assert.ok(
        after[name]?.task || (before[name] && !before[name].task),
        `a rollback stops a service: ${name}`,
      );
      // A rollback also returns to the former anonymous volumes.
      if (before[name]?.renewal === release.services[name]?.renewal) checkRestart(name, outcome);
    }
    checkUnchanged(outcome, [...this.#inputs.keys(), ...this.#checkRemoved(previous, after)]);
  }

  /** `built` has the inputs of `service run --build`, which may also take the other settings from them. */
  checkRun(
    name: string,
    values: Values | undefined,
    built: Inputs | undefined,
    outcome: Outcome,
  ): void {
    const deployed = outcome.before[name]?.values ?? {};
    const wanted = built
      ? evaluate(this.#project, name, this.#withoutReplacedShell(built), {
          set: this.stored,
          dotenv: this.#dotenvAfter(built),
        })
      : deployed;
    checkValues("a one-off task", name, values, [
      wanted,
      { ...deployed, ...select(wanted, "image") },
    ]);
    checkUnchanged(outcome);
  }

  /** A service is pending if it lacks a stored value. If its deploy has overridden that value, it need not be. */
  checkPending(pending: ReadonlyMap<string, readonly string[]>, services: Observation): void {
    for (const [variable, value] of Object.entries(this.stored)) {
      for (const [name, { values }] of Object.entries(services)) {
        const inputs = this.#inputs.get(name);
        const stale = Object.values(select(inputs && values, variable)).filter(
          (actual) => actual !== value,
        );
        const overrides = [inputs?.shell[variable], inputs?.buildArgs[variable]];
        if (pending.get(variable)?.includes(name))
          assert.ok(
            stale.length > 0,
            `a service is pending without a reason: ${variable} of ${name}`,
          );
        else
          assert.ok(
            overrides.some(Boolean) || stale.length === 0,
            `a stored value neither runs nor is pending: ${variable} of ${name}`,
          );
      }
    }
  }

  // A variable that was removed since `release` has the value that was set last.
  #returningValues(name: string, inputs: Inputs, { store, services }: Release): Values {
    const last: Values = Object.assign(
      {},
      ...[...this.releases.values()].map((one) => one.store.set),
    );
    const had = Object.entries(last).filter(([key]) => key in store.set || key in store.dotenv);
    const set = { ...Object.fromEntries(had), ...this.stored };
    return {
      ...evaluate(this.#project, name, inputs, { set, dotenv: this.#dotenv }),
      ...select(services[name]?.values, "image"),
    };
  }

  #evaluate(name: string, inputs: Inputs): Values {
    return evaluate(this.#project, name, inputs, this.#store);
  }

  get #store(): Store {
    return { set: this.stored, dotenv: this.#dotenv };
  }

  // The file never changes, so a deploy stores only the lines that the store has never had, and does not override.
  #dotenvAfter({ hasEnvFile }: Inputs): Values {
    const added = Object.keys(this.stored).reduce(without, envFileValues(false));
    return hasEnvFile ? this.#dotenv : { ...added, ...this.#dotenv };
  }

  #withoutReplacedShell(inputs: Inputs): Inputs {
    const replaced = [...this.#replaced].filter((name) => name in this.stored);
    return { ...inputs, shell: replaced.reduce(without, inputs.shell) };
  }

  // A variable may wait for a deploy if it goes into a build, or into a text beside a value from the shell.
  #mayWait(name: string, { shell }: Inputs, variable: string): boolean {
    const { config = [] } = this.#project.services[name] ?? {};
    if (buildVariables.includes(variable)) return true;
    return config.includes(variable) && config.some((other) => other in shell);
  }

  #checkRemoved(previous: ReadonlyMap<string, Inputs>, after: Observation): string[] {
    const removed = [...previous.keys()].filter((name) => !this.#inputs.has(name));
    for (const name of removed) assert.ok(!after[name], `a service was not removed: ${name}`);
    return removed;
  }

  // A source that differs only from the service's last deploy, or only from the stack's, may go either way.
  #checkWarnings(
    previous: ReadonlyMap<string, Inputs>,
    given: Inputs,
    { before, after, warnings }: Outcome,
    skipsBuilds: boolean,
  ): void {
    const last = this.#lastDeploy ?? given;
    if (
      [last, ...previous.values()].every((inputs) => differingSources(inputs, given).size === 0)
    ) {
      // Other warnings name the stored variables that a deploy overrides, or leaves pending.
      const overridden = Object.keys({ ...given.shell, ...given.buildArgs }).filter(
        (name) => name in this.stored || name in this.#dotenv,
      );
      // They also name a --build-arg that the running image had.
      const hadArgument = Object.values(before).some(({ values }) =>
        values["image FLAVOR"]?.startsWith("argument-"),
      );
      checkNotWarned(warnings, [
        ...overridden,
        ...(hadArgument ? ["FLAVOR"] : []),
        ...(skipsBuilds ? buildVariables : []),
      ]);
    }
    for (const [name, inputs] of previous) {
      const [old = {}, actual] = [before[name]?.values, after[name]?.values];
      for (const [source, corrected] of differingSources(inputs, given)) {
        if (!differingSources(last, given).has(source)) continue;
        // Adding a file is no slip.
        if (source === overrideFile && given.hasOverride) continue;
        if (source === productionEnvFile && given.hasEnvFile) continue;
        // A return to the stored value is what `env set` has asked for.
        if (source in this.stored && !(source in given.shell)) continue;
        // A value in the shell, as in `TAG=2 skep deploy`, is meant.
        if (source in given.shell) continue;
        const [wanted, intended] = [this.#evaluate(name, given), this.#evaluate(name, corrected)];
        const changed = Object.keys({ ...old, ...actual }).filter(
          (key) => actual && wanted[key] !== intended[key] && old[key] !== actual[key],
        );
        if (changed.length === 0 && (actual || source !== overrideFile)) continue;
        if (source === overrideFile || source === productionEnvFile) checkRefused(warnings, source);
        else
          checkWarned(
            warnings,
            source,
            changed.map((key) => key.replace(/.* /, "")),
          );
      }
    }
  }
}

export function checkStopOrStart(
  verb: "stop" | "start",
  names: readonly string[],
  outcome: Outcome,
): void {
  for (const name of names) {
    const [old, actual] = [outcome.before[name], outcome.after[name]];
    checkValues(`a ${verb}`, name, actual?.values, [old?.values ?? {}]);
    assert.ok(!actual?.task === (verb === "stop"), `a service does not ${verb}: ${name}`);
    checkRestart(name, outcome);
  }
  checkUnchanged(outcome, names);
}

export function checkUnchanged({ before, after }: Outcome, except: readonly string[] = []): void {
  for (const name of Object.keys({ ...before, ...after })) {
    if (except.includes(name)) continue;
    assert.ok(after[name], `an unrelated service was removed: ${name}`);
    assert.ok(before[name], `an unrelated service was added: ${name}`);
    checkValues("a command for other services", name, after[name].values, [before[name].values]);
    assert.ok(
      before[name].task === after[name].task,
      `an unrelated service was started or stopped: ${name}`,
    );
  }
}

// Each value must be as in one of the options.
function checkValues(
  cause: string,
  name: string,
  actual: Values | undefined,
  options: readonly Values[],
): void {
  assert.ok(actual, `${cause} leaves a service missing: ${name}`);
  for (const key of Object.keys(Object.assign({}, actual, ...options))) {
    const allowed = new Set(options.map((values) => values[key]));
    assert.ok(
      allowed.has(actual[key]),
      `${cause} leaves a wrong ${key.split(" ")[0]}: ${name} has ${key}=${actual[key]}, not ${[...allowed].map(String).join(" or ")}`,
    );
  }
}

function checkRestart(name: string, { before, after }: Outcome): void {
  const [old, actual] = [before[name], after[name]];
  assert.ok(
    !old || old.renewal === actual?.renewal,
    `a service loses its anonymous volumes: ${name}`,
  );
  if (old?.task && actual?.task && isDeepStrictEqual(old.values, actual.values))
    assert.ok(old.task === actual.task, `a service restarts without a change: ${name}`);
}
