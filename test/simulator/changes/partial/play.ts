import assert from "node:assert/strict";
import { basename, join } from "node:path";
import type { ReleaseJson } from "../../../../src/api/wire/release.ts";
import { errorMessage } from "../../../../src/base/errors.ts";
import { sharedTag, type Values } from "../../../support/changes/project.ts";
import type { User } from "../../../support/changes/steps.ts";
import type { SimGround } from "../ground.ts";
import { builtImages, forcedBuilds } from "../stand-ins/builder.ts";
import type { Inputs } from "./inputs.ts";
import { type Observation, observe, valuesIn } from "./observe.ts";
import { checkStopOrStart, checkUnchanged, Oracle, type Outcome } from "./oracle.ts";
import { filesOf, overrideFile, productionEnvFile, type Revisions, variables } from "./project.ts";
import type { Action, Deploy, Scenario } from "./scenario.ts";

interface CommandOptions {
  readonly user?: User;
  readonly shell?: Values;
  /** The error with which the command may fail, if it changes nothing. */
  readonly refusal?: RegExp;
}

/** Turns the steps of a scenario into commands, and shows their outcomes to the oracle. */
export class PartialPlay {
  /** The commands, each with its output and the services that it has changed. */
  readonly story: string[] = [];
  readonly events: string[] = [];
  readonly #ground: SimGround;
  readonly #scenario: Scenario;
  readonly #oracle: Oracle;
  #services: Observation = {};
  #revisions: Revisions = {};
  #step = 0;

  constructor(ground: SimGround, scenario: Scenario) {
    [this.#ground, this.#scenario, this.#oracle] = [ground, scenario, new Oracle(scenario.project)];
    // As on a node, the tag means the last build of any stack.
    ground.leader.digestOf = (reference) =>
      (reference.includes(sharedTag) && builtImages.get(sharedTag)?.id) ||
      `sha256:${"0".repeat(64)}`;
  }

  /** Resolves with the failure, if there is one. */
  async run(): Promise<string | undefined> {
    const whole: Action = { kind: "deploy" };
    try {
      await this.#edit([]);
      for (const action of [whole, ...this.#scenario.steps.map((step) => step.action), whole]) {
        this.story.push(JSON.stringify(action));
        await this.#take(action);
        if (action.kind !== "edit") await this.#checkPending(action);
        this.#step += 1;
      }
      return undefined;
    } catch (error) {
      return errorMessage(error);
    }
  }

  async #take(action: Action): Promise<void> {
    switch (action.kind) {
      case "edit":
        return await this.#edit(action.services);
      case "deploy":
        return await this.#deploy(action);
      case "set":
      case "unset":
        return await this.#changeVariable(action.kind, action.name);
      case "stop":
      case "start": {
        const { kind, services } = action;
        return checkStopOrStart(
          kind,
          services,
          await this.#skep(kind, `stack ${kind} -p shop ${services.join(" ")}`),
        );
      }
      case "rollback":
        return await this.#rollBack(action.back, action.restores);
      case "run":
        return await this.#runOnce(action.service, action.builds);
      case "stray": {
        const file = join(this.#ground.folderOf("owner"), "stray.yaml");
        return checkUnchanged(await this.#skep("stray", `stack deploy -c ${file} shop`), ["stray"]);
      }
      case "second stack": {
        const line = `deploy -p staging ${this.#checkout({ forgets: "-f" }).flags}`;
        const outcome = await this.#skep(action.kind, line, { shell: { FLAVOR: "of-staging" } });
        return checkUnchanged(outcome, ["staging_web", "staging_worker", "staging_db"]);
      }
    }
  }

  async #edit(services: readonly string[]): Promise<void> {
    for (const name of services) this.#revisions = { ...this.#revisions, [name]: this.#step };
    await this.#ground.commit(filesOf(this.#scenario.project, this.#revisions));
    for (const user of ["owner", "ci"] as const) await this.#ground.pull(user);
  }

  #checkout(deploy: Omit<Deploy, "kind">) {
    const user = deploy.user ?? ("owner" as const);
    const exported = this.#scenario.project.shells[user] ?? [];
    const inputs: Inputs = {
      revisions: this.#revisions,
      hasOverride: deploy.forgets !== "-f",
      hasEnvFile: deploy.forgets !== "--env-file",
      shell: Object.fromEntries(exported.map((name) => [name, `shell-${name.toLowerCase()}`])),
      buildArgs: deploy.flag === "--build-arg" ? { FLAVOR: `argument-${this.#step}` } : {},
    };
    const folder = this.#ground.folderOf(user);
    const flags = [
      `--file ${join(folder, "compose.yaml")}`,
      ...(inputs.hasOverride ? [`--file ${join(folder, overrideFile)}`] : []),
      ...(inputs.hasEnvFile ? [`--env-file ${join(folder, productionEnvFile)}`] : []),
    ];
    return { user, inputs, flags: flags.join(" ") };
  }

  async #deploy(action: Deploy): Promise<void> {
    const { flag } = action;
    const { user, inputs, flags } = this.#checkout(action);
    const args = Object.entries(inputs.buildArgs).map((entry) => entry.join("="));
    const line = ["deploy", flags, flag ?? [], args, action.named ?? []].flat().join(" ");
    forcedBuilds.clear();
    const outcome = await this.#answering(action.named ? "partial deploy" : "deploy", line, {
      user,
      shell: inputs.shell,
    });
    if (flag) this.events.push(flag);
    if (action.forgets) this.events.push(`forgotten ${action.forgets}`);
    this.#oracle.checkDeploy(
      action,
      inputs,
      [...forcedBuilds].map((path) => basename(path)),
      outcome,
    );
    await this.#recordRelease();
  }

  async #changeVariable(verb: "set" | "unset", name: string): Promise<void> {
    if (verb === "unset" && !(name in this.#oracle.stored)) return;
    const value = verb === "set" ? `stored-${this.#step}` : undefined;
    const line = `env ${verb} -p shop ${name}${value ? `=${value}` : ""}`;
    this.#oracle.checkVariable(name, value, await this.#skep(verb, line, { user: "colleague" }));
    await this.#recordRelease();
  }

  async #rollBack(back: number, restores: boolean): Promise<void> {
    const [number, release] = [...this.#oracle.releases].at(-1 - back) ?? [];
    if (release === undefined) return;
    const line = `rollback shop --to ${number}${restores ? " --restore-values" : ""}`;
    const outcome = await this.#skep(
      "rollback",
      line,
      restores ? {} : { refusal: /--accept restore:shop/ },
    );
    if (outcome.isRefused) return;
    this.#oracle.checkRollback(release, restores, outcome);
    await this.#recordRelease();
  }

  async #runOnce(service: string, builds: boolean): Promise<void> {
    const { inputs } = this.#checkout({});
    // The command has no --env-file for the project.
    const { flags } = this.#checkout({ forgets: "--env-file" });
    const COMPOSE_ENV_FILES = join(this.#ground.folderOf("owner"), productionEnvFile);
    const { leader } = this.#ground;
    let values: Values | undefined;
    leader.onRun = async (name) => {
      const { ID } = await leader.services.inspect(name);
      values = valuesIn(this.#ground, leader.store.view().get("service", ID)?.spec?.task);
    };
    const verb = builds ? "run --build" : "run";
    const outcome = await this.#answering(verb, `service ${verb} ${flags} ${service} true`, {
      shell: { ...inputs.shell, COMPOSE_ENV_FILES },
    });
    this.#oracle.checkRun(service, values, builds ? inputs : undefined, outcome);
  }

  async #recordRelease(): Promise<void> {
    const [newest] = await this.#ground.get<ReleaseJson[]>("/stacks/shop/releases");
    this.#oracle.recordRelease(newest?.Number ?? 0, this.#services);
  }

  async #checkPending(action: Action): Promise<void> {
    if (Object.keys(this.#oracle.stored).length === 0) return;
    const { exitCode, output } = await this.#ground.skep(
      "colleague",
      "env ls -p shop --format {{.Name}}={{.Pending}}",
    );
    assert.ok(exitCode === 0, `the variables cannot be listed: ${output}`);
    const pending = new Map<string, string[]>();
    for (const [, name = "", list = ""] of output.matchAll(/^(\w+)=(.+)$/gm)) {
      pending.set(name, list.replaceAll("shop_", "").split(/, ?/));
      this.story.push(`  ${name} is pending for ${list}`);
      this.events.push("pending");
    }
    if (action.kind === "deploy" && !action.named && action.flag !== "--no-build") {
      // A stored value that this deploy has overridden does not run, so it may be pending.
      const { shell, buildArgs } = this.#checkout(action).inputs;
      for (const name of pending.keys())
        assert.ok(
          name in shell || name in buildArgs,
          `a whole deploy leaves a value pending: ${name}`,
        );
    }
    this.#oracle.checkPending(pending, this.#services);
  }

  // Runs a command that reads the project. If it is refused for a file that it leaves out, runs it with the answer.
  async #answering(event: string, line: string, options: CommandOptions): Promise<Outcome> {
    // Without its `--env-file`, a deploy may also bring the development `.env`.
    const refusal = /add `((?:--accept values:\.env )?(?:--accept file:[^ `]+ ?)+)`/;
    const outcome = await this.#skep(event, line, { ...options, refusal });
    if (!outcome.isRefused) return outcome;
    const flags = refusal.exec(outcome.output)?.[1] ?? "";
    const given = `${line} ${options.shell?.["COMPOSE_ENV_FILES"]}`;
    for (const [, path] of flags.matchAll(/file:(\S+)/g))
      assert.ok(
        !given.includes(`/${path}`),
        `a command is refused for a file that it has: ${path}`,
      );
    this.events.push("accepted file");
    const answered = await this.#skep(event, line.replace(" --file", ` ${flags} --file`), options);
    return { ...answered, warnings: [outcome.output, ...answered.warnings] };
  }

  async #skep(
    event: string,
    line: string,
    { user = "owner", shell = {}, refusal }: CommandOptions = {},
  ): Promise<Outcome & { readonly isRefused: boolean }> {
    for (const name of [...variables, "COMPOSE_ENV_FILES"]) delete process.env[name];
    Object.assign(process.env, shell);
    const { exitCode, output, warnings } = await this.#ground.skep(user, line);
    const exports = Object.entries(shell)
      .map(([name, value]) => `${name}=${value} `)
      .join("");
    this.story.push(
      `${user}$ ${exports}skep ${line.replaceAll(`${this.#ground.folderOf(user)}/`, "")}`,
      output,
    );
    const [before, after] = [this.#services, await observe(this.#ground)];
    this.#services = after;
    for (const [name, { values, task }] of Object.entries(after))
      if (JSON.stringify(before[name]) !== JSON.stringify(after[name]))
        this.story.push(`  ${name} ${task ? "runs" : "is stopped"} with ${JSON.stringify(values)}`);
    const outcome = { before, after, output, warnings, isRefused: exitCode !== 0 };
    this.events.push(outcome.isRefused ? "refusal" : event);
    if (outcome.isRefused) {
      assert.ok(refusal?.test(output), `a sound command fails: ${output.slice(-250)}`);
      checkUnchanged(outcome);
    }
    return outcome;
  }
}
