import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import type { ReleaseJson } from "../../../../src/api/wire/release.ts";
import type { User } from "../../../support/changes/steps.ts";
import { writeFiles } from "../../../support/folders.ts";
import type { Intent } from "./oracle.ts";
import {
  baseFile,
  composeText,
  docsFile,
  filesOf,
  firstVersion,
  productionFile,
  stateOf,
  type Version,
} from "./project.ts";
import { type Change, type Circumstance, type Client, edits, type Reaction } from "./scenario.ts";
import { observeFiles, stateIn, withState } from "./state.ts";
import type { Offer, Send, Team } from "./team.ts";
import { sendAsDocker } from "./updates.ts";

const privateFile = "site/web.env";

/** Where a release has come from. One from the console or `skep env` has the origin of the one before. */
interface Origin {
  readonly files: readonly string[];
  readonly commit?: number;
  readonly hasPrivateFile?: boolean | undefined;
}

/** The commands that change the whole stack, and the team's memory of them. */
export class Deploys {
  readonly #team: Team;
  readonly #commits: Version[] = [];
  /** By the number of the release. */
  readonly #origins = new Map<number, Origin>();
  #origin: Origin = { files: [baseFile, productionFile] };
  /** The entries of `x-skep-accept` that the last deploy had, and the labels that it left. */
  #deployed = { entries: [] as readonly string[], labels: "" };
  #liveEnv = "DB=live\n";
  #ownerHasFile = false;
  #hasHadDevelopmentValues = false;

  constructor(team: Team) {
    this.#team = team;
  }

  get #head(): Version {
    return this.#commits.at(-1) ?? firstVersion;
  }

  /** Commits an edit and deploys it. The commit is reverted if its deploy stays refused. */
  async push(action: Extract<Change, { edit: unknown }> & Reaction): Promise<void> {
    const previous = this.#head;
    await this.#commit({ ...previous, ...edits[action.edit](previous) });
    const isAccepted = await (action.kind === "deploy"
      ? this.#deploy(action.circumstance, action)
      : this.#deployStack(action.client, action));
    if (!isAccepted) await this.#commit(previous);
    const hasDevelopmentValues = JSON.stringify(this.#team.services).includes("DB=dev");
    assert.ok(
      this.#hasHadDevelopmentValues || !hasDevelopmentValues,
      "harm without an answer to values:.env",
    );
  }

  async rollBack(client: Client, back: number, reaction: Reaction): Promise<void> {
    const team = this.#team;
    const to = (await team.releases())[back]?.Number;
    if (to === undefined) return;
    const { Services } = await team.ground.get<ReleaseJson>(`/stacks/shop/releases/${to}`);
    const refusesNotices = client === "skep" && team.project.onUndo === "refuse";
    // The state does not show values, so it cannot tell whether the rollback has nothing else to undo.
    const undecided = ["restore:shop"];
    const intent = { services: stateIn(Services), isRollback: true, refusesNotices, undecided };
    const send: Send = async (offer) =>
      client === "skep"
        ? await team.skep("colleague", `rollback shop --to ${to}`, offer)
        : { reply: await team.clients.rollBack(to, offer.names), answers: { valid: offer.names } };
    const newest = await team.newestRelease();
    await team.attempt(client, intent, reaction, send);
    if ((await team.newestRelease()) !== newest) await this.record(this.#origins.get(to));
  }

  /** Notes the origin of the newest release. By default, it is that of the release before it. */
  async record(origin = this.#origin): Promise<void> {
    this.#origin = origin;
    this.#origins.set(await this.#team.newestRelease(), origin);
  }

  async #deploy(circumstance: Circumstance | undefined, reaction: Reaction): Promise<boolean> {
    const [team, last] = [this.#team, this.#origin];
    const user = this.#prepare(circumstance);
    const files = [baseFile, productionFile, docsFile].filter((file) =>
      file === docsFile
        ? last.files.includes(file) ||
          circumstance === "added file" ||
          circumstance === "deleted private file"
        : file === baseFile || circumstance !== "forgotten -f",
    );
    const older = circumstance === "older commit" && last.commit ? last.commit - 1 : undefined;
    const tag = circumstance === "TAG in the shell" ? team.nextNumber() : undefined;
    const version = this.#commits[older ?? -1] ?? this.#head;
    const isDevelopment = circumstance === "development .env";
    const hasPrivateFile =
      files.includes(docsFile) && (user === "owner" ? this.#ownerHasFile : last.hasPrivateFile);
    const services = stateOf(version, files.includes(productionFile), tag);
    const commit = older === undefined ? [] : [`commit:${String(older).padStart(8, "0")}`];
    const intent: Intent = {
      services,
      sourceHarms: [
        ...last.files.filter((file) => !files.includes(file)).map((file) => `file:${file}`),
        ...commit,
        ...(isDevelopment && !this.#hasHadDevelopmentValues ? ["values:.env"] : []),
      ],
      undecided: [
        // An older commit that changes nothing undoes nothing.
        ...(services["web"]?.image === team.state["web"]?.image ? commit : []),
        // The owner's files are a new source only if the stack's releases show another checkout.
        ...(hasPrivateFile && !last.hasPrivateFile ? [`values:${privateFile}`] : []),
      ],
      refusesNotices: team.project.onUndo === "refuse",
    };
    const flags = files.map((file) => `-f ${join(team.ground.folderOf(user), file)}`).join(" ");
    const newest = await team.newestRelease();
    if (tag !== undefined) process.env["TAG"] = String(tag);
    const isAccepted = await this.#attempt("skep", intent, reaction, older, async (offer) => {
      await team.ground.pull(user, older);
      return await team.skep(user, `deploy ${flags}`, offer);
    }).finally(() => delete process.env["TAG"]);
    if (!isAccepted) return false;
    if (files.includes(docsFile))
      assert.equal(
        (await observeFiles(team.ground)).includes(privateFile),
        Boolean(hasPrivateFile),
        "a private file is not as its sender has left it",
      );
    if (older !== undefined && (await team.newestRelease()) === newest) return true;
    this.#hasHadDevelopmentValues ||= isDevelopment;
    await this.record({
      files,
      commit: older ?? this.#commits.length - 1,
      hasPrivateFile,
    });
    return true;
  }

  // Writes the private files, and returns the user who deploys.
  #prepare(circumstance: Circumstance | undefined): User {
    const { ground } = this.#team;
    const [folder, number] = [ground.folderOf("owner"), this.#team.nextNumber()];
    if (circumstance === "edited .env") this.#liveEnv = `DB=live-${number}\n`;
    writeFiles(folder, { ".env": this.#liveEnv });
    if (circumstance === "added file") this.#ownerHasFile = true;
    if (circumstance === "deleted private file") this.#ownerHasFile = false;
    if (this.#ownerHasFile) writeFiles(folder, { [privateFile]: "private" });
    else rmSync(join(folder, privateFile), { force: true });
    if (circumstance === "development .env") {
      writeFiles(ground.folderOf("colleague"), { ".env": `DB=dev-${number}\nDEBUG=1\n` });
      return "colleague";
    }
    const needsOwner = circumstance !== undefined && /added|edited|deleted/.test(circumstance);
    // CI has no `.env`, and takes the stored values.
    return needsOwner || this.#origins.size === 0 || number % 3 === 0 ? "owner" : "ci";
  }

  async #deployStack(client: Client, reaction: Reaction): Promise<boolean> {
    const team = this.#team;
    if (client === "docker") return await this.#deployOneByOne(reaction);
    const services = stateOf(this.#head, true);
    // `stack deploy` does not read the store, and would drop what `env set` has added.
    const dropsValue =
      client === "skep" &&
      JSON.stringify(team.serviceNamed("web")?.Spec.TaskTemplate ?? {}).includes("LEVEL=");
    const sourceHarms = dropsValue ? ["values:store"] : [];
    const intent = { services, sourceHarms, refusesNotices: team.project.onUndo === "refuse" };
    const isAccepted = await this.#attempt(client, intent, reaction, undefined, async (offer) => {
      if (client === "console") return await this.#deployDraft(offer);
      await team.ground.pull("owner");
      const paths = [baseFile, productionFile].map((file) =>
        join(team.ground.folderOf("owner"), file),
      );
      const line = `stack deploy -c ${paths.join(" -c ")} shop`;
      return await team.skep("owner", line, offer);
    });
    await this.record();
    return isAccepted;
  }

  async #deployDraft({ names }: Offer): ReturnType<Send> {
    const { project, clients } = this.#team;
    const texts = filesOf(project, this.#head);
    // The editor has the TAG of the last deploy's shell, so the file names the image itself.
    const merged = composeText(project, this.#head, true).replace(/\$\{TAG:-(.*?)\}/, "$1");
    const reply = await clients.deployDraft(
      (files) =>
        files.map(({ path, text }, index) => ({
          path,
          text: index === 0 ? merged : (texts[path] ?? text),
        })),
      names,
    );
    return { reply, answers: { valid: project.onUndo === "warn" ? ["*"] : names } };
  }

  // As `docker stack deploy` does, it stops at the first error.
  async #deployOneByOne(reaction: Reaction): Promise<boolean> {
    const team = this.#team;
    const wanted = Object.entries(stateOf(this.#head, true));
    for (const [name, state] of team.nextNumber() % 2 === 0 ? wanted : wanted.reverse()) {
      const service = team.serviceNamed(name);
      if (!service || !state) continue;
      const spec = withState(service.Spec, state);
      const send: Send = (offer) => sendAsDocker(team, service, spec, offer);
      // A write of one service is refused only for the data of a database.
      const intent = { services: { [name]: state }, undecided: ["data:wiki"] };
      if (!(await team.attempt("docker", intent, reaction, send))) return false;
    }
    return true;
  }

  // Puts written answers into `x-skep-accept`, unless an older commit is deployed.
  async #attempt(
    client: Client,
    intent: Intent,
    reaction: Reaction,
    older: number | undefined,
    send: Send,
  ): Promise<boolean> {
    const team = this.#team;
    const entries = () => (this.#commits[older ?? -1] ?? this.#head).accept;
    const isAccepted = await team.attempt(client, intent, reaction, async (offer) => {
      const usesKey = offer.isWritten && !offer.acceptsAll && older === undefined;
      if (usesKey && offer.names.length > 0) {
        const used = [...entries(), ...this.#deployed.entries];
        const added = offer.names.map((name) => team.entryFor(name, used));
        await this.#commit({ ...this.#head, accept: [...entries(), ...added] });
      }
      const { fresh, undecided } = this.#judgeEntries(entries());
      const { reply, answers } = await send(usesKey ? { ...offer, names: [] } : offer);
      return { reply, answers: { valid: [...answers.valid, ...fresh], undecided } };
    });
    if (isAccepted) this.#deployed = { entries: entries(), labels: team.labelledAnswers().join() };
    return isAccepted;
  }

  // An entry is spent once it has been deployed. A rollback or a manual change may have taken that back.
  #judgeEntries(entries: readonly string[]) {
    const labels = this.#team.labelledAnswers();
    const isIntact = labels.join() === this.#deployed.labels;
    const open = entries.filter((entry) => !(isIntact && this.#deployed.entries.includes(entry)));
    if (open.length < entries.length) this.#team.events.push("key has stayed");
    const isFresh = (entry: string) => ![...labels, ...this.#deployed.entries].includes(entry);
    const nameOf = (entry: string) => entry.replace(/ .*/, "");
    return { fresh: open.filter(isFresh).map(nameOf), undecided: open.map(nameOf) };
  }

  async #commit(version: Version): Promise<void> {
    this.#commits.push(version);
    await this.#team.ground.commit(filesOf(this.#team.project, version));
  }
}
