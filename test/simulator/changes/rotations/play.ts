import assert from "node:assert/strict";
import { errorMessage } from "../../../../src/base/errors.ts";
import { writeFiles } from "../../../support/folders.ts";
import type { Reply } from "../answers/clients.ts";
import type { SimGround } from "../ground.ts";
import { IncidentWorker } from "../incidents/worker.ts";
import { checkRefusal, type Request } from "./oracle.ts";
import { versionOf } from "./programs.ts";
import { composeFile, fileOf, isVariable, type Key, keys, type Values } from "./project.ts";
import { cancelRelease, rollBack } from "./rollbacks.ts";
import type { Action, Deploy, RotationsScenario, Step, Version } from "./scenario.ts";
import { Team } from "./team.ts";

/** After this long, a user interrupts a command that waits for a hanging release. */
const patienceMs = 5_000;

/** Runs rotations by every path, with deploys, rollbacks and cancels between them. */
export class RotationsPlay {
  readonly story: string[];
  readonly events: string[];
  readonly #scenario: RotationsScenario;
  readonly #team: Team;
  /** The version of the newest commit. */
  #head = 0;

  constructor(ground: SimGround, scenario: RotationsScenario) {
    [this.#scenario, this.#team] = [scenario, new Team(ground)];
    [this.story, this.events] = [this.#team.story, this.#team.events];
  }

  async startWorkers(): Promise<void> {
    const { ground, programs } = this.#team;
    await new IncidentWorker("w1", ground.leader, ground.clock, programs).start();
  }

  /** Resolves with the failure, if there is one. */
  async run(): Promise<string | undefined> {
    try {
      await this.#deploy({ kind: "deploy", user: "owner", version: "good", insists: false });
      for (const step of this.#scenario.steps) await this.#take(step);
      return undefined;
    } catch (error) {
      return errorMessage(error);
    }
  }

  async #take({ action, meanwhile }: Step): Promise<void> {
    const team = this.#team;
    this.story.push(`\n# ${JSON.stringify(action)}`);
    this.events.push(action.kind);
    switch (action.kind) {
      case "deploy":
        return await this.#deploy(action, meanwhile);
      case "rollback":
        return await rollBack(team, action);
      case "rotate":
        if (action.isWrong) await this.#rotate(action.key, "wrong");
        // A failed `env set` is undone, but a wrong secret stays until somebody replaces it.
        if (!action.isWrong || !isVariable(action.key)) await this.#rotate(action.key, "set");
        return;
      case "unset":
        return await this.#unset(action.key);
      case "import":
        return await this.#import(action);
      case "copy":
        for (const key of keys) {
          const value = team.programs.web?.values[key] ?? "";
          if (/-(first|set|file)/.test(value)) team.checkouts[action.user].copy(key, value);
        }
        return;
      case "update":
        return await this.#update(action.version);
      case "stop and start":
        // A start continues a scheduled run that the stop has interrupted, which would look unasked.
        await team.until(() => team.isFarFromSchedule);
        await this.#mustSucceed("stack stop -p shop");
        return await team.check(await this.#mustSucceed("stack start -p shop"), {});
      case "restart":
        return await team.check(await this.#mustSucceed("restart -p shop"), {});
      case "run":
        return await this.#runJob(action.service);
    }
  }

  async #deploy(action: Deploy, meanwhile?: Action): Promise<void> {
    const [{ checkouts, programs, ground }, { user, version, edit, shell }] = [this.#team, action];
    const checkout = checkouts[user];
    if (version) await this.#push(version);
    await ground.pull(user);
    if (edit) checkout.edit(edit, this.#team.newValue(edit, "file"));
    const running = programs.web?.values.DB ?? "no DB";
    if (shell === "new") checkout.shell = { DB: this.#team.newValue("DB", "shell") };
    else if (shell) checkout.shell = shell === "none" || running === "no DB" ? {} : { DB: running };
    if (action.lacksFiles) checkout.removeFiles();
    else checkout.writeFiles();
    const { names } = await this.#sendDeploy(action, [], meanwhile);
    checkRefusal(names, action.lacksFiles ? [] : checkout.newFiles);
    if (names.length > 0 && action.insists) {
      const again = await this.#sendDeploy(action, names, meanwhile);
      checkRefusal(again.names, []);
      this.events.push("values:");
    } else if (names.length > 0 && shell) checkout.shell = {};
    if (version && version !== "good") await this.#push("good");
  }

  async #sendDeploy(action: Deploy, accept: readonly string[], meanwhile?: Action): Promise<Reply> {
    const [team, { user, version = "good", lacksFiles }] = [this.#team, action];
    const checkout = team.checkouts[user];
    const isShellReplaced = team.oracle.isReplaced(checkout.shell.DB);
    const request: Request = {
      shell: checkout.shell,
      ...(!lacksFiles && {
        writes: checkout.writes,
        site: checkout.values.site,
        offers: { ...checkout.edits, ...checkout.answeredBy(accept) },
      }),
      runs: { service: "migrate", version: this.#head },
    };
    const flags = [
      ...accept.map((name) => `--accept ${name}`),
      ...(version === "hangs" ? ["--detach"] : []),
    ];
    const line = ["deploy --resolve-image never -f", checkout.pathOf("compose.yaml"), ...flags];
    const reply = await this.#inShell(checkout.shell, () =>
      team.clients.skep(user, line.join(" ")),
    );
    const hangs = version === "hangs" && !reply.hasFailed;
    if (hangs) await team.until(() => team.isMigrationHanging);
    await team.check({ ...reply, hasFailed: reply.hasFailed || hangs }, request);
    if (hangs) {
      if (meanwhile) await this.#take({ action: meanwhile });
      await team.check(await cancelRelease(team, action), {});
    } else if (reply.names.length === 0) {
      assert.equal(
        reply.hasFailed,
        version !== "good",
        `a deploy has the wrong outcome: ${reply.text}`,
      );
      this.events.push(version, ...(isShellReplaced ? ["replaced shell"] : []));
    }
    if (reply.hasFailed || hangs || lacksFiles) return reply;
    if (keys.some((key) => team.oracle.isReplaced(checkout.values[key])))
      this.events.push("stale copy");
    const running = team.programs.web?.values ?? {};
    checkout.noteDeploy(running);
    for (const key of keys)
      if (action.edit === key && running[key] !== checkout.values[key] && !checkout.shell[key])
        assert.match(
          reply.text,
          new RegExp(`^Kept .*${key}`, "m"),
          `an edit is dropped silently: ${key}`,
        );
    return reply;
  }

  async #rotate(key: Key, origin: "set" | "wrong"): Promise<void> {
    const team = this.#team;
    const value = team.newValue(key, origin);
    const { owner } = team.checkouts;
    const command = isVariable(key) ? "env set" : `${key === "token" ? "secret" : "config"} update`;
    writeFiles(owner.folder, { "new.key": value });
    const line = isVariable(key)
      ? `-p shop ${key}=${value}`
      : `shop_${key} ${owner.pathOf("new.key")}`;
    const mayFail = origin === "wrong" || team.isMigrationHanging;
    const waits = team.isMigrationHanging && isVariable(key);
    const { interruptAfterMs } = team.ground;
    if (waits) team.ground.interruptAfterMs = patienceMs;
    const reply = await team.clients.skep("owner", `${command} ${line}`);
    team.ground.interruptAfterMs = interruptAfterMs;
    if (waits) assert.match(reply.text, /^Waiting for release .*--cancel.*nothing was deployed/s);
    assert.ok(mayFail || !reply.hasFailed, `a sound command fails: ${reply.text}`);
    await team.check(reply, { writes: { [key]: value }, ...(isVariable(key) && this.#rerun()) });
    if (!reply.hasFailed) this.events.push(command);
  }

  async #unset(key: Key): Promise<void> {
    const reply = await this.#team.clients.skep("owner", `env unset -p shop ${key}`);
    if (reply.hasFailed)
      assert.match(reply.text, /has no variable/, `a sound command fails: ${reply.text}`);
    await this.#team.check(reply, { writes: { [key]: `no ${key}` }, ...this.#rerun() });
  }

  // An import asks for every line of its file.
  async #import({ user, key }: Action & { kind: "import" }): Promise<void> {
    const team = this.#team;
    const [checkout, value] = [team.checkouts[user], team.newValue(key, "file")];
    await team.ground.pull(user);
    checkout.edit(key, value);
    checkout.writeFiles();
    const paths = ["compose.yaml", fileOf[key]].map((file) => checkout.pathOf(file));
    const offers = checkout.answeredBy([`values:${fileOf[key]}`]);
    const reply = await team.clients.skep(user, `env import -f ${paths.join(" ")}`);
    assert.ok(!reply.hasFailed, `a sound command fails: ${reply.text}`);
    await team.check(reply, { writes: { [key]: value }, offers, ...this.#rerun() });
    for (const one of keys) if (one in offers) checkout.forgetEdit(one);
  }

  // A paused update is rolled back by hand, so that each step begins with a service that works.
  async #update(version: Version): Promise<void> {
    const team = this.#team;
    const tag = team.programs.versions.push(version) - 1;
    const line = `service update --no-resolve-image --image app:${tag} shop_web`;
    await team.check(await team.clients.skep("owner", line), {});
    if (version === "good") return;
    if (this.#scenario.project.failureAction === "rollback") this.events.push("automatic rollback");
    else await team.check(await this.#mustSucceed("service rollback shop_web"), {});
  }

  // After `service rollback`, the job may have a version that does not complete.
  async #runJob(service: string): Promise<void> {
    const { ground, programs } = this.#team;
    const { spec } = ground.leader.store.view().byName("service", `shop_${service}`) ?? {};
    const version = versionOf(spec?.task);
    if (programs.versions[version] !== "good") return;
    const reply = await this.#mustSucceed(`service update --force shop_${service}`);
    await this.#team.check(reply, { runs: { service, version } });
  }

  // `skep env` may repeat the migration that ran last.
  #rerun(): Request {
    const last = this.#team.programs.containers.findLast(({ service }) => service === "migrate");
    const isSound = last?.exit?.code === 0 || last?.values.DB?.includes("wrong");
    return last && isSound ? { runs: last } : {};
  }

  async #mustSucceed(line: string): Promise<Reply> {
    const reply = await this.#team.clients.skep("owner", line);
    assert.ok(!reply.hasFailed, `a sound command fails: ${reply.text}`);
    return reply;
  }

  async #inShell(shell: Values, send: () => Promise<Reply>): Promise<Reply> {
    if (shell.DB) this.story.push(`export DB=${shell.DB}`);
    Object.assign(process.env, shell);
    try {
      return await send();
    } finally {
      delete process.env["DB"];
    }
  }

  async #push(version: Version): Promise<void> {
    const { programs, ground } = this.#team;
    this.#head = programs.versions.push(version) - 1;
    await ground.commit({ "compose.yaml": composeFile(this.#scenario.project, this.#head) });
  }
}
