import assert from "node:assert/strict";
import { errorMessage } from "../../../src/base/errors.ts";
import type { Answer, Ground } from "./ground.ts";
import { observe, type Seen } from "./observe.ts";
import { checkForetold, checkRestarts, checkRuns } from "./oracle.ts";
import { tool, type Values } from "./project.ts";
import type { Action, Scenario, Step } from "./steps.ts";
import { type Command, Team } from "./team.ts";

const dockerFlags = {
  label: "--label-add",
  variable: "--env-add",
  mount: "--mount-add",
  force: "--force",
} as const;

/** Runs the steps of a scenario, and checks the promise about changes after each. */
export class Play {
  /** The commands with their output. */
  readonly story: string[] = [];
  /** What has happened, each as often as it did. */
  readonly events: string[] = [];
  readonly #ground: Ground;
  readonly #scenario: Scenario;
  readonly #team: Team;
  readonly #envByTask = new Map<string, Values>();
  #seen: Seen = {
    services: {},
    production: { Stored: {}, Imports: { Files: [], Marks: {} }, Release: 0 },
    taggedCode: undefined,
  };

  constructor(ground: Ground, scenario: Scenario) {
    [this.#ground, this.#scenario] = [ground, scenario];
    this.#team = new Team(ground, scenario.project);
  }

  /** Resolves with the failure, if there is one. */
  async run(): Promise<string | undefined> {
    try {
      await this.#skep({ user: "owner", line: await this.#team.begin() });
      this.#seen = await observe(this.#ground);
      await this.#take({ action: { kind: "deploy", user: "owner", pulls: false } });
      for (const step of this.#scenario.steps) await this.#take(step);
      return undefined;
    } catch (error) {
      return errorMessage(error);
    }
  }

  async #take({ action, meanwhile }: Step): Promise<void> {
    this.story.push(JSON.stringify({ action, meanwhile }));
    if (action.kind === "docker") return await this.#useDocker(action);
    const command = await this.#team.prepare(action);
    if (command !== undefined) await this.#run(action, command, meanwhile);
  }

  async #run(action: Action, command: Command, meanwhile?: Action): Promise<void> {
    const dryRun = await this.#changingNothing({ ...command, line: `${command.line} --dry-run` });
    let other: Promise<void> | undefined;
    const overlap = async (one: Action) => {
      this.events.push("overlap");
      this.#seen = { ...this.#seen, taggedCode: (await observe(this.#ground)).taggedCode };
      other = this.#take({ action: one });
      await other.catch(() => {}); // It is thrown when the first command has ended.
    };
    const { exitCode, output } = await this.#skep(command, meanwhile && (() => overlap(meanwhile)));
    await other;
    const [before, after] = [this.#seen, await observe(this.#ground)];
    this.#seen = after;
    const refusal = command.refusal?.();
    if (exitCode !== 0) {
      this.events.push("refusal");
      if (
        meanwhile?.kind === "rollback" &&
        /was rolled back by .* run the command again/.test(output)
      ) {
        assert.deepEqual([after.services, after.production], [before.services, before.production]);
        return await this.#run(action, command);
      }
      assert.match(
        output,
        output.includes("restore:shop")
          ? (command.optionalRefusal ?? /^$/)
          : (refusal ?? command.optionalRefusal ?? /has no variable/),
        "a sound command fails",
      );
      assert.deepEqual([after.services, after.production], [before.services, before.production]);
      if (!other) assert.match(dryRun.output, /would be refused|has no variable/);
      if (!output.includes("by hand") || /newer commit|restore:shop/.test(output)) return;
      return await this.#run(action, {
        user: command.user,
        line: `${command.line} --on-undo warn`,
        apply: command.apply,
        ...(command.earlier && { earlier: command.earlier }),
      });
    }
    // A rollback deploys the changes by hand of its release on purpose, so a later deploy need not name them.
    if (refusal && !(refusal.test("changed by hand") && this.events.includes("rollback")))
      assert.deepEqual(after.services, before.services, "the work of others was undone");
    this.events.push(action.kind);
    command.apply(output.split("the plan is made again").at(-1) ?? "");
    checkRuns(
      this.#scenario.project,
      this.#team.asked,
      command.earlier ?? before,
      after,
      action.kind === "tool",
    );
    checkRestarts(
      action.kind === "preview" ? "pr7" : "shop",
      before,
      after,
      action.kind === "tool" ? tool : undefined,
      this.#envByTask,
    );
    for (const [name, { spec }] of Object.entries(after.services))
      if (name.startsWith("pr7_"))
        assert.doesNotMatch(spec, /value-|first-\w+[1-3]/, "a preview has a value of production");
    for (const name of after.services["pr7_db"]?.networks ?? [])
      assert.match(name, /^pr7_/, "a preview is in a network of production");
    if (!other) checkForetold(dryRun.output, before, after);
    const again = await this.#changingNothing(command);
    assert.ok(
      again.exitCode === 0 || again.output.includes("has no variable"),
      "the repeated command fails",
    );
    if (action.kind !== "preview") this.#team.noteRelease(after);
  }

  async #useDocker({ service, change }: Action & { kind: "docker" }): Promise<void> {
    const [before, value] = [this.#seen, this.#team.newValue()];
    const given = change === "mount" ? "type=tmpfs,dst=/MOUNT_HAND" : `HAND=${value}`;
    await this.#ground.dockerUpdate(`shop_${service}`, dockerFlags[change], given);
    if (change !== "force") this.#team.asked.byHand[`${service} ${change}`] = value;
    this.#seen = await observe(this.#ground);
    this.events.push("docker");
    checkRuns(this.#scenario.project, this.#team.asked, before, this.#seen, false);
    checkRestarts(
      "shop",
      before,
      this.#seen,
      change === "force" ? service : undefined,
      this.#envByTask,
    );
  }

  async #changingNothing(command: Command): Promise<Answer> {
    const answer = await this.#skep(command);
    assert.deepEqual(await observe(this.#ground), this.#seen);
    return answer;
  }

  async #skep(
    { user, line }: Pick<Command, "user" | "line">,
    meanwhile?: () => Promise<void>,
  ): Promise<Answer> {
    const answer = await this.#ground.skep(user, line, meanwhile);
    this.story.push(`${user}$ skep ${line}`, answer.output);
    return answer;
  }
}
