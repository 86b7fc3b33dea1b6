import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { routesLabel } from "../../../../src/api/syntax/service-labels.ts";
import type { TaskJson } from "../../../../src/api/wire/task.ts";
import { errorMessage } from "../../../../src/base/errors.ts";
import { observe } from "../../../support/changes/observe.ts";
import { envFileText, type Values } from "../../../support/changes/project.ts";
import type { User } from "../../../support/changes/steps.ts";
import { writeFiles } from "../../../support/folders.ts";
import type { SimGround } from "../ground.ts";
import {
  checkAnswered,
  checkFallbacks,
  checkListing,
  checkMigrations,
  checkRefusal,
  checkRoute,
  checkValues,
  type Production,
  type Refusal,
  type Request,
  runsFile,
} from "./oracle.ts";
import {
  filesOf,
  type RouteSpelling,
  type SourcesAction,
  type SourcesCommit,
  type SourcesScenario,
} from "./scenario.ts";

type AsksFor = Request["asksFor"];

/** A refusal names the flags that answer it. */
const answers = /add `(--accept [^`]+)`/;

/** Runs a team's deploys, imports, hotfixes and rollbacks, and checks what reaches production after each. */
export class SourcesPlay {
  readonly story: string[] = [];
  readonly events: string[] = [];
  readonly #ground: SimGround;
  readonly #scenario: SourcesScenario;
  /** Production's `.env`, which the owner has, and CI during a rotation. */
  readonly #live: Values = { DB: "live-db", MAIL: "live-mail" };
  #commit: SourcesCommit = { migration: 0, defaults: "git-0", route: "none" };
  /** The `.env` of the last deploy that had one. Unknown after a rollback. */
  #deployedFile: Values | undefined = {};
  #production: Production = { env: {}, route: "", migrations: [] };
  #sources: Values = {};
  #ciCopy: Refusal["ciCopy"] = "none";
  #hasOwnFile = false;
  /** What a change that was only stored has said about the next deploy. */
  #pendingWarnings: string[] = [];
  readonly #everRan = new Set<string>();
  readonly #everUnset = new Set<string>();
  #count = 0;

  constructor(ground: SimGround, scenario: SourcesScenario) {
    [this.#ground, this.#scenario] = [ground, scenario];
  }

  /** Resolves with the failure, if there is one. */
  async run(): Promise<string | undefined> {
    try {
      const { isImportedFirst } = this.#scenario.project;
      await this.#push({});
      this.#writeDotenv("owner", this.#live);
      if (isImportedFirst) await this.#skep("owner", this.#importLine());
      await this.#deploy(isImportedFirst ? "ci" : "owner", () => true);
      for (const { action } of this.#scenario.steps) {
        this.story.push(JSON.stringify(action));
        await this.#take(action);
        this.events.push(action.kind);
      }
      return undefined;
    } catch (error) {
      return errorMessage(error);
    } finally {
      this.#writeDotenv("colleague", undefined);
    }
  }

  async #take(action: SourcesAction): Promise<unknown> {
    this.#count += 1;
    switch (action.kind) {
      case "deploy":
        await this.#push(
          action.edit === "migration"
            ? { migration: this.#count }
            : { defaults: `git-${this.#count}` },
        );
        return await this.#deploy(action.user);
      case "edit":
        this.#editLive(action.name);
        return await this.#deploy("owner");
      case "rotate":
        return await this.#rotate(action.name);
      case "import":
        this.#editLive(action.name);
        return await this.#run(
          "import",
          "owner",
          this.#importLine(),
          (name, value) => value === this.#live[name],
        );
      case "set":
        return await this.#env(
          "set",
          `set ${action.name}=set-${this.#count}`,
          (name) => name === action.name,
        );
      case "unset":
        this.#everUnset.add(action.name);
        return await this.#env(
          "unset",
          `unset ${action.name}`,
          (name, value) => name === action.name && !value,
        );
      case "clear":
        return await this.#clear();
      case "rollback":
        this.#deployedFile = undefined;
        return await this.#run("rollback", "colleague", "rollback shop", () => true);
      case "hotfix":
        return await this.#hotfix(action);
      case "route":
        return await this.#changeRoute(action.spelling);
    }
  }

  async #rotate(name: string): Promise<void> {
    await this.#deploy("owner");
    const isExact = runsFile(this.#live, this.#production, this.#sources);
    this.#ciCopy = isExact ? "deployed" : "new";
    try {
      this.#writeDotenv("ci", this.#live);
      await this.#deploy("ci");
      if (isExact) assert.match(this.story.at(-1) ?? "", /No changes/, "a copy makes a release");
      this.#editLive(name);
      this.#writeDotenv("ci", this.#live);
      await this.#deploy("ci");
      if (isExact) this.events.push("rotated copy");
    } finally {
      this.#ciCopy = "none";
      this.#writeDotenv("ci", undefined);
    }
  }

  async #hotfix({ via, names, insists }: SourcesAction & { kind: "hotfix" }): Promise<void> {
    const origin = via === "file" ? "dev" : "shell";
    const values = Object.fromEntries(names.map((name) => [name, `${origin}-${this.#count}`]));
    // The shell's values are asked for. So are those of a file that supplies production already.
    const isAccepted = Object.values(this.#production.env).some((value) =>
      value.startsWith(origin),
    );
    const asksFor: AsksFor = (name, value) =>
      (via === "shell" || isAccepted) &&
      (value === values[name] || Boolean(this.#production.env[name]?.startsWith(origin)));
    await this.#push({ migration: this.#count });
    if (via === "file") this.#writeDotenv("colleague", values);
    else Object.assign(process.env, values);
    try {
      const isDeployed = await this.#deploy("colleague", asksFor, insists);
      if (isDeployed && via === "file") this.#noteDeployed(values);
    } finally {
      this.#writeDotenv("colleague", undefined);
      for (const name of names) delete process.env[name];
    }
  }

  async #changeRoute(spelling: RouteSpelling): Promise<void> {
    const { route } = this.#commit;
    await this.#push({ route: spelling });
    const isMistyped = spelling !== "correct" && spelling !== "none";
    await this.#deploy("ci", undefined, true, isMistyped ? /x-route/ : undefined);
    if (isMistyped) await this.#push({ route });
    this.events.push(spelling);
  }

  // The variables of the last deploy's file stay, with a warning if their values change. If the stack has only ever
  // had an import, they all stay.
  async #clear(): Promise<void> {
    const { env } = this.#production;
    await this.#env("clear", "unset --all", () => false);
    const file = this.#hasOwnFile ? this.#deployedFile : env;
    const lost = Object.keys(file ?? {}).filter(
      (name) =>
        env[name] &&
        !env[name].startsWith("set") &&
        !this.#production.env[name] &&
        !this.#everUnset.has(name),
    );
    assert.deepEqual(lost, [], "variables of the last deploy are lost");
  }

  // Every deploy asks for what Git and the store have, and for the values of production's `.env` if it has that.
  async #deploy(user: User, asksFor?: AsksFor, insists = true, mayFail?: RegExp): Promise<boolean> {
    await this.#ground.pull(user);
    const line = `deploy --resolve-image never -f ${join(this.#ground.folderOf(user), "compose.yaml")}`;
    const pending = await this.#listed("Pending");
    const hasLive = user === "owner" || this.#ciCopy !== "none";
    const isExpected: AsksFor = (name, value) =>
      /^(git|set)/.test(value ?? "") ||
      (Boolean(pending[name]) && !/^(dev|shell)/.test(value ?? "")) ||
      (hasLive && value === this.#live[name] && !this.#production.env[name]?.startsWith("dev")) ||
      Boolean(asksFor?.(name, value));
    const isDeployed = await this.#run("deploy", user, line, isExpected, insists, mayFail);
    if (isDeployed && hasLive) this.#noteDeployed(this.#live);
    return isDeployed;
  }

  #env(kind: Request["kind"], line: string, asksFor: AsksFor): Promise<boolean> {
    return this.#run(kind, "colleague", `env ${line} -p shop`, asksFor);
  }

  // Resolves with whether the command has succeeded.
  async #run(
    kind: Request["kind"],
    user: User,
    line: string,
    asksFor: AsksFor,
    insists = true,
    mayFail = /has no variable|keeps no good release|there is no file .*\.env/,
  ): Promise<boolean> {
    const { exitCode, output, warnings } = await this.#skep(user, line);
    const [before, after] = [this.#production, await this.#observe()];
    if (exitCode !== 0) {
      assert.deepEqual(after, before, "a failed command has changed production");
      if (mayFail.test(output)) return false;
      const flags = answers.exec(output)?.[1]?.replaceAll("'", "");
      assert.ok(flags, `a sound command fails: ${output}`);
      checkRefusal(flags, {
        ...this.#scenario.project,
        user,
        production: before,
        sources: this.#sources,
        ciCopy: this.#ciCopy,
      });
      this.events.push("refusal");
      return insists && (await this.#run(kind, user, `${line} ${flags}`, asksFor, false, mayFail));
    }
    const request = { kind, asksFor, warnings: [...warnings, ...this.#pendingWarnings] };
    if (kind === "deploy") this.#pendingWarnings = [];
    else if (output.includes("no release was made")) this.#pendingWarnings.push(...warnings);
    checkValues(before, after, request);
    if (kind === "deploy") checkAnswered(before, after, line);
    checkFallbacks(after, request, this.#everRan);
    checkRoute(before, after, request);
    checkMigrations(before, after, request);
    this.#production = after;
    for (const entry of Object.entries(after.env)) this.#everRan.add(entry.join("="));
    this.#sources = await this.#listed("Source");
    checkListing(after, this.#sources);
    if (/last ran as another version, so/.test(output)) this.events.push("held migration");
    if (line.includes("--accept values:")) this.events.push("accepted source");
    return true;
  }

  async #observe(): Promise<Production> {
    const { env = {}, labels = {} } = (await observe(this.#ground)).services["shop_web"] ?? {};
    const runs = (await this.#ground.get<TaskJson[]>("/tasks"))
      .filter(({ Spec }) => Spec.ContainerSpec?.Args?.[0] === "true")
      .sort((a, b) => Date.parse(a.CreatedAt) - Date.parse(b.CreatedAt));
    const versions = runs.map(({ Spec }) => this.#ground.codeOf(Spec.ContainerSpec?.Image ?? ""));
    const values = Object.entries(env).filter(
      ([name, value]) => name !== "CODE" && value !== "none",
    );
    return {
      env: Object.fromEntries(values),
      route: labels[routesLabel] ?? "",
      migrations: (await Promise.all(versions)).map(String),
    };
  }

  // One column of `env ls`, by variable.
  async #listed(column: string): Promise<Values> {
    const { output } = await this.#ground.skep(
      "owner",
      `env ls -p shop --format {{.Name}}={{.${column}}}`,
    );
    return Object.fromEntries(output.split("\n").map((line) => line.split("=")));
  }

  async #push(edit: Partial<SourcesCommit>): Promise<void> {
    this.#commit = { ...this.#commit, ...edit };
    await this.#ground.commit(filesOf(this.#scenario.project, this.#commit));
    await this.#ground.pull("owner");
  }

  #editLive(name: string): void {
    this.#live[name] = `live-${this.#count}`;
    this.#writeDotenv("owner", this.#live);
  }

  #noteDeployed(file: Values): void {
    [this.#deployedFile, this.#hasOwnFile] = [{ ...file }, true];
  }

  #writeDotenv(user: User, values: Values | undefined): void {
    const folder = this.#ground.folderOf(user);
    if (values) writeFiles(folder, { ".env": envFileText(values) });
    else rmSync(join(folder, ".env"), { force: true });
  }

  #importLine(): string {
    const folder = this.#ground.folderOf("owner");
    return `env import -f ${join(folder, "compose.yaml")} ${join(folder, ".env")}`;
  }

  async #skep(user: User, line: string): ReturnType<SimGround["skep"]> {
    const answer = await this.#ground.skep(user, line);
    this.story.push(`${user}$ skep ${line}`, answer.output);
    return answer;
  }
}
