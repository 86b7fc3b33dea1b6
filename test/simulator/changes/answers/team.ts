import assert from "node:assert/strict";
import type { ReleaseJson } from "../../../../src/api/wire/release.ts";
import type { ServiceJson } from "../../../../src/api/wire/service.ts";
import type { SimGround } from "../ground.ts";
import { Clients, type Reply } from "./clients.ts";
import { type Answers, checkAccepted, checkRefused, harmsOf, type Intent } from "./oracle.ts";
import type { Project } from "./project.ts";
import type { Reaction } from "./scenario.ts";
import {
  host,
  observe,
  observeSites,
  type Seen,
  type Sites,
  type State,
  stateIn,
} from "./state.ts";

/** Names of harms that no scenario causes, each close to one that some do. */
const otherNames = [`login:www.${host}`, `deny:${host}`, "data:api", "file:compose.yml"];

/** What a user adds to a command. */
export interface Offer {
  readonly names: readonly string[];
  readonly isWritten: boolean;
  readonly acceptsAll: boolean;
}

export type Send = (offer: Offer) => Promise<{ reply: Reply; answers: Answers }>;

/** A team that sends writes and answers their refusals, under the eyes of the oracle. */
export class Team {
  readonly story: string[] = [];
  readonly events: string[] = [];
  readonly ground: SimGround;
  readonly project: Project;
  readonly clients: Clients;
  services: readonly ServiceJson[] = [];
  #sites: Sites = {};
  #count = 0;

  constructor(ground: SimGround, project: Project) {
    [this.ground, this.project, this.clients] = [ground, project, new Clients(ground, this.story)];
  }

  get state(): State {
    return stateIn(this.services);
  }

  get #seen(): Seen {
    return { services: this.state, sites: this.#sites };
  }

  /** A number that nothing has had yet. Those of the images in commits are lower. */
  nextNumber(): number {
    this.#count += 1;
    return 1_000 + this.#count;
  }

  serviceNamed(name: string): ServiceJson | undefined {
    return this.services.find(({ Spec }) => Spec.Name === `shop_${name}`);
  }

  /** Newest first. */
  async releases(): Promise<ReleaseJson[]> {
    return await this.ground.leader.releases.list("shop");
  }

  async newestRelease(): Promise<number> {
    return (await this.releases())[0]?.Number ?? 0;
  }

  /** The entries of all labels `skep.accept`. */
  labelledAnswers(): string[] {
    return this.services.flatMap(({ Spec }) => Spec.Labels["skep.accept"]?.split(",") ?? []);
  }

  /** The entry for a file or label. A name that has been used needs a new note. */
  entryFor(name: string, used: readonly string[] = []): string {
    const isUsed = [...used, ...this.labelledAnswers()].includes(name);
    return isUsed ? `${name} ${this.nextNumber()}` : name;
  }

  /** Runs a command of `skep` with the flags for an offer. */
  async skep(user: "owner" | "colleague" | "ci", line: string, offer: Offer): ReturnType<Send> {
    const all = offer.isWritten ? "--on-undo warn" : "--yes";
    const flags = offer.acceptsAll ? [all] : offer.names.map((name) => `--accept ${name}`);
    const reply = await this.clients.skep(user, [line, ...flags].join(" "));
    const { onUndo } = this.project;
    // `--yes` replaces a question, and `refuse` asks none.
    const isTotal = onUndo === "warn" || (offer.acceptsAll && (offer.isWritten || !onUndo));
    return { reply, answers: { valid: isTotal ? ["*"] : offer.acceptsAll ? [] : offer.names } };
  }

  /** Sends a write, and repeats it after a refusal if the user insists. Resolves with whether it was accepted. */
  async attempt(client: string, intent: Intent, reaction: Reaction, send: Send): Promise<boolean> {
    const harms = harmsOf(this.#seen, intent);
    const { answer, isWritten } = reaction;
    const names = { none: [], other: otherNames, right: harms, everything: harms }[answer];
    const offer = { names, isWritten, acceptsAll: answer === "everything" };
    const refused = await this.#send(intent, send, offer);
    if (refused.length === 0) {
      this.events.push(`${client}: ${harms.length > 0 ? "answered" : "harmless"}`);
      return true;
    }
    this.events.push(`${client}: refused`, ...refused.map((name) => name.replace(/:.*/, ":")));
    if (!reaction.insists) return false;
    const known = offer.acceptsAll || answer === "other" ? [] : names;
    const again = { names: [...known, ...refused], isWritten, acceptsAll: false };
    const [name] = await this.#send(intent, send, again);
    assert.ok(name === undefined, `the printed names are not enough, and lack ${name}`);
    this.events.push(`${client}: answered`);
    return true;
  }

  // Resolves with the names of a refusal.
  async #send(intent: Intent, send: Send, offer: Offer): Promise<readonly string[]> {
    const [before, stored] = [this.#seen, await this.#stored()];
    const { reply, answers } = await send(offer);
    this.services = await observe(this.ground);
    this.#sites = await observeSites(this.ground);
    if (!reply.hasFailed) {
      checkAccepted(before, this.#seen, intent, answers);
      return [];
    }
    assert.equal(await this.#stored(), stored, "a refused command has changed something");
    checkRefused(before, reply.names, intent, answers);
    return reply.names;
  }

  async #stored(): Promise<string> {
    const lists = ["/secrets", "/configs"].map((path) => this.ground.get(path));
    const specs = this.services.map(({ Spec }) => Spec);
    return JSON.stringify([
      specs,
      this.#sites,
      await this.newestRelease(),
      await Promise.all(lists),
    ]);
  }
}
