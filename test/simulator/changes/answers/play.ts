import { rmSync } from "node:fs";
import { errorMessage } from "../../../../src/base/errors.ts";
import { storedArchives } from "../../../../src/daemon/api/stored-archives.ts";
import type { SimGround } from "../ground.ts";
import { IncidentWorker, type Runtime } from "../incidents/worker.ts";
import { Deploys } from "./deploys.ts";
import { firstVersion, logins } from "./project.ts";
import type { AnswersScenario, Change, Reaction } from "./scenario.ts";
import { Team } from "./team.ts";
import { updateService } from "./updates.ts";

const everythingRuns: Runtime = {
  rejects: () => false,
  start: () => ({ comesUp: true, exit: undefined, isUp: true }),
};

/** Runs harmful and harmless changes through all kinds of client, with and without answers. */
export class AnswersPlay {
  readonly story: string[];
  readonly events: string[];
  readonly #scenario: AnswersScenario;
  readonly #team: Team;
  readonly #deploys: Deploys;

  constructor(ground: SimGround, scenario: AnswersScenario) {
    [this.#scenario, this.#team] = [scenario, new Team(ground, scenario.project)];
    [this.story, this.events] = [this.#team.story, this.#team.events];
    this.#deploys = new Deploys(this.#team);
    // A checkout remembers which private files it has sent.
    rmSync(ground.folderOf("owner"), { recursive: true, force: true });
    // The archives are small, so they are kept in secrets and need no images.
    const [{ store, projectArchives }, noImages] = [ground.leader, {} as never];
    Object.assign(
      projectArchives,
      storedArchives(
        () => store.view(),
        noImages,
        () => noImages,
      ),
    );
  }

  /** This worker reports its volumes, so that the leader knows which ones hold data. */
  async startWorkers(): Promise<void> {
    const { leader, clock } = this.#team.ground;
    await new IncidentWorker("w1", leader, clock, everythingRuns).start();
  }

  /** Resolves with the failure, if there is one. */
  async run(): Promise<string | undefined> {
    try {
      await this.#createExternals();
      const unanswered = { answer: "none", isWritten: false, insists: true } as const;
      await this.#deploys.push({ kind: "deploy", edit: "tidy answers", ...unanswered });
      for (const { action } of this.#scenario.steps) {
        this.story.push(JSON.stringify(action));
        await this.#take(action);
        this.events.push(("circumstance" in action && action.circumstance) || action.kind);
      }
      return undefined;
    } catch (error) {
      return errorMessage(error);
    }
  }

  async #createExternals(): Promise<void> {
    const { ground } = this.#team;
    for (const Name of logins)
      await ground.leader.post("/secrets/create", {
        body: { Name, Data: btoa(`${Name}:password`) },
      });
    // The worker gets a volume only from a task.
    const Mounts = [{ Type: "volume", Source: firstVersion.pages, Target: "/pages" }];
    const body = { Name: "import", TaskTemplate: { ContainerSpec: { Image: "wiki:1", Mounts } } };
    await ground.leader.post("/services/create", { body });
    await ground.sleep(2_000);
    await ground.leader.delete("/services/import");
    await ground.sleep(2_000);
  }

  async #take(action: Change & Reaction): Promise<void> {
    const team = this.#team;
    switch (action.kind) {
      case "deploy":
      case "stack deploy":
        return await this.#deploys.push(action);
      case "rollback":
        return await this.#deploys.rollBack(action.client, action.back, action);
      case "env set":
        await this.#runHarmless(`env set -p shop LEVEL=${team.nextNumber()}`, action);
        return await this.#deploys.record();
      case "stop":
        return await this.#runHarmless("stop -p shop", action);
      default:
        return await updateService(team, action);
    }
  }

  async #runHarmless(line: string, reaction: Reaction): Promise<void> {
    const team = this.#team;
    const intent = { services: team.state };
    await team.attempt("skep", intent, reaction, (offer) => team.skep("owner", line, offer));
  }
}
