import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { errorMessage } from "../../../../src/base/errors.ts";
import { byText } from "../../../../src/base/lists.ts";
import { writeFiles } from "../../../support/folders.ts";
import type { SimGround } from "../ground.ts";
import { IncidentWorker, type Runtime } from "../incidents/worker.ts";
import { CliClient } from "./cli-client.ts";
import type { Client, Outcome, Request } from "./client.ts";
import { normalise, observeCluster } from "./observe.ts";
import { brokenTag, composeText, firstVersion, loginSecret, stack } from "./project.ts";
import { startProxies } from "./proxies.ts";
import { type Action, type Compared, edits, type ParityScenario, type Role } from "./scenario.ts";

/** Long enough for an update that nobody waits for, and for its rollback. */
const settleMs = 60_000;

const runtime: Runtime = {
  rejects: () => false,
  start({ spec, jobIteration }) {
    const isBroken = spec?.container?.image.includes(`:${brokenTag}`) === true;
    const exit = isBroken || jobIteration ? { afterMs: 500, code: Number(isBroken) } : undefined;
    return { comesUp: !isBroken, exit, isUp: true };
  },
};

/** One operation, and the cluster when all its effects are over. */
export interface Observation {
  readonly title: string;
  readonly outcome: Outcome;
  readonly cluster: unknown;
  /** What was sent and answered. */
  readonly story: readonly string[];
}

/** Runs a scenario on one cluster, and records what happens. It judges nothing. */
export class Run {
  readonly observations: Observation[] = [];
  readonly #story: string[] = [];
  readonly #ground: SimGround;
  readonly #scenario: ParityScenario;
  readonly #cli: CliClient;
  readonly #connect: (ground: SimGround, story: string[]) => Client;
  #version = firstVersion;
  #fresh = 100;
  #pushes = 0;

  constructor(
    ground: SimGround,
    scenario: ParityScenario,
    connect: (ground: SimGround, story: string[]) => Client,
  ) {
    [this.#ground, this.#scenario, this.#connect] = [ground, scenario, connect];
    this.#cli = new CliClient(ground, this.#story);
    ground.leader.digestOf = (image) =>
      `sha256:${createHash("sha256").update(`${image} ${this.#pushes}`).digest("hex")}`;
    rmSync(ground.folderOf("owner"), { recursive: true, force: true });
  }

  async startWorkers(): Promise<void> {
    const { leader, clock } = this.#ground;
    startProxies(this.#ground);
    for (const name of ["w1", "w2"]) await new IncidentWorker(name, leader, clock, runtime).start();
  }

  /** Resolves with the failure, if there is one. */
  async run(): Promise<string | undefined> {
    const client = this.#connect(this.#ground, this.#story);
    try {
      await this.#deployFirst(client);
      for (const { action } of this.#scenario.steps) await this.#take(action, client);
      return undefined;
    } catch (error) {
      return [errorMessage(error), ...this.#story].join("\n");
    } finally {
      client.close();
    }
  }

  async #deployFirst(client: Client): Promise<void> {
    await this.#ground.pull("owner", 0);
    const body = { Name: loginSecret, Data: btoa("ann:first") };
    await this.#ground.leader.secrets.create(body);
    const hasDotenv = this.#scenario.project.passwordFrom === ".env";
    if (hasDotenv)
      writeFiles(this.#ground.folderOf("owner"), { ".env": "PASSWORD=first-password\n" });
    else await this.#cli.run(`env set -p ${stack} PASSWORD=first-password`);
    const deploy = { kind: "deploy", edit: "nothing", accepts: false } as const;
    await this.#take(deploy, hasDotenv ? this.#cli : client);
    assert.equal(this.observations[0]?.outcome.hasFailed, false, "the first deploy has failed");
  }

  async #take(action: Action, client: Client): Promise<void> {
    this.#fresh += 1;
    const run = async (line: string) => this.#record(action.kind, await this.#cli.run(line));
    switch (action.kind) {
      case "env set":
        return await run(`env set -p ${stack} LEVEL=${this.#fresh}`);
      case "rotate":
        return await run(`env set -p ${stack} PASSWORD=password-${this.#fresh}`);
      case "new login": {
        const folder = writeFiles(this.#ground.folderOf("ci"), { users: `ann:${this.#fresh}` });
        return await run(`secret update ${loginSecret} ${join(folder, "users")}`);
      }
      case "stop":
        return await run(`stop ${stack} ${action.role ? this.#nameOf(action.role) : ""}`.trim());
      case "moved tag":
        this.#pushes += 1;
        return;
      default:
        return await this.#send(action, action.accepts, client);
    }
  }

  async #send(action: Compared, accepts: boolean, client: Client): Promise<void> {
    const before = this.#version;
    const request = await this.#requestFor(action);
    if (request === undefined) return;
    let outcome = await client.send(request, []);
    await this.#record(action.kind, outcome);
    if (accepts && outcome.findings.length > 0) {
      outcome = await client.send(request, outcome.findings);
      await this.#record(`${action.kind} with answers`, outcome);
    }
    // The user takes back an edit that could not be deployed.
    if (outcome.hasFailed) this.#version = before;
  }

  // Undefined if the console has no button for it.
  async #requestFor(action: Compared): Promise<Request | undefined> {
    const { leader } = this.#ground;
    if (action.kind === "deploy") {
      this.#version = { ...this.#version, ...edits[action.edit](this.#version, this.#fresh) };
      return { kind: "deploy", text: composeText(this.#scenario.project, this.#version) };
    }
    if (action.kind === "rollback") {
      const release = (await leader.releases.list(stack)).filter(
        ({ State }) => State === "deployed",
      )[action.back];
      return release && { kind: "rollback", to: release.Number };
    }
    const services = await leader.services.list();
    if (!("role" in action))
      return action.kind === "remove" && services.length === 0 ? undefined : action;
    const service = `${stack}_${this.#nameOf(action.role)}`;
    const image = services.find(({ Spec }) => Spec.Name === service)?.Spec.TaskTemplate
      .ContainerSpec?.Image;
    if (image === undefined) return undefined;
    return action.kind === "image"
      ? { kind: "image", service, image: image.replace(/:.*/, `:${action.tag}`) }
      : { ...action, service };
  }

  #nameOf(role: Role): string {
    return role === "front" ? this.#version.front : role;
  }

  async #record(title: string, outcome: Outcome): Promise<void> {
    const { leader } = this.#ground;
    await this.#ground.sleep(settleMs);
    // The console says in its preview what the CLI says on the way, and some of it twice.
    const setOf = (texts: readonly string[]) =>
      [...new Set(texts.map((text) => normalise(leader, text)))].sort(byText);
    const { hasFailed, findings, warnings, error } = outcome;
    this.observations.push({
      title,
      outcome: {
        hasFailed,
        findings: setOf(findings),
        warnings: setOf(warnings),
        error: normalise(leader, error),
      },
      cluster: await observeCluster(leader),
      story: this.#story.splice(0),
    });
  }
}
