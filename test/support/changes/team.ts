import { join } from "node:path";
import { writeFiles } from "../folders.ts";
import type { Ground } from "./ground.ts";
import type { Seen } from "./observe.ts";
import { type Asked, noValue, type Stored } from "./oracle.ts";
import {
  type Commit,
  type EnvFiles,
  envFileText,
  filesOf,
  type Project,
  privateFiles,
  tool,
  trackedFile,
  type Values,
} from "./project.ts";
import type { Action, User } from "./steps.ts";

/** A command that somebody is about to run. */
export interface Command {
  readonly user: User;
  readonly line: string;
  /** Why it must be refused now, if it must. */
  refusal?(): RegExp | undefined;
  /** Why it may be refused, although it need not be. */
  readonly optionalRefusal?: RegExp;
  /** What ran in the release to which it returns. */
  readonly earlier?: Seen;
  /** Notes what it has asked for, once it has succeeded. */
  apply(output: string): void;
}

/** The people and checkouts of a project. It turns actions into commands, and remembers what those have asked for. */
export class Team {
  asked: Asked;
  /** By the numbers of the releases. */
  readonly #history = new Map<number, { asked: Asked; seen: Seen }>();
  readonly #ground: Ground;
  readonly #project: Project;
  #stored: Stored = { set: {}, imported: {}, removed: new Set() };
  readonly #everSet = new Set<string>();
  readonly #ownersFiles: EnvFiles;
  /** The owner's lines as they were last deployed or imported. */
  readonly #sentFiles: EnvFiles = {};
  readonly #checkouts = new Map<User, Commit>();
  #head: Commit;
  #count = 0;

  constructor(ground: Ground, project: Project) {
    const { [trackedFile]: defaults = {}, ...files } = structuredClone(project.files);
    [this.#ground, this.#project, this.#ownersFiles] = [ground, project, files];
    this.#head = { number: 0, code: 0, label: 0, defaults };
    this.asked = {
      commit: this.#head,
      madeBy: 0,
      files: {},
      stored: structuredClone(this.#stored),
      byHand: {},
    };
  }

  /** Makes the checkouts, and returns the command that stores the values for previews. */
  async begin(): Promise<string> {
    await this.#ground.commit(filesOf(this.#project, this.#head));
    for (const user of ["owner", "colleague", "ci"] as const) await this.#pull(user);
    for (const path of privateFiles) this.#edit(path);
    const folder = this.#ground.folderOf("owner");
    writeFiles(folder, { "previews.env": "A=for-tests\n" });
    return `env import -p previews ${join(folder, "previews.env")}`;
  }

  /** Remembers what a rollback to the present release returns to. Changes by hand after its making are no part of it. */
  noteRelease(seen: Seen): void {
    const known = this.#history.get(seen.production.Release);
    const asked = structuredClone({ ...this.asked, ...(known && { byHand: known.asked.byHand }) });
    this.#history.set(seen.production.Release, { asked, seen });
  }

  newValue(): string {
    this.#count += 1;
    return `value-${this.#count}`;
  }

  /** Does what comes before the command, such as an edit. Undefined if the action makes no sense now. */
  async prepare(action: Action): Promise<Command | undefined> {
    switch (action.kind) {
      case "commit":
        await this.#commit(action.edit);
        return await this.#deploy(action.user, true);
      case "deploy":
        return await this.#deploy(action.user, action.pulls || action.user === "ci");
      case "edit":
        this.#edit(action.path, action.name);
        return await this.#deploy("owner", true);
      case "tool":
        return tool in this.#project.services
          ? await this.#deploy("owner", true, " --profile tools")
          : undefined;
      case "preview": {
        await this.#commit("code");
        const { user, line } = await this.#deploy(
          "owner",
          true,
          " -p pr7 --expires 3d --env-from previews",
        );
        return { user, line, apply() {} };
      }
      case "import":
        return this.#import(action.path, action.name);
      case "set":
        return this.#set(action.name);
      case "unset":
        return this.#unset(action.name);
      case "rollback":
        return this.#rollback(action.back, action.restores);
      case "docker":
        return undefined;
    }
  }

  async #commit(edit: "code" | "label" | "defaults"): Promise<void> {
    const number = this.#head.number + 1;
    const { defaults, label } = this.#head;
    // Each second change of the label reverts the one before.
    const changes = {
      code: number,
      label: 1 - label,
      defaults: { ...defaults, PW0: `default-${number}` },
    };
    this.#head = { ...this.#head, number, [edit]: changes[edit] };
    await this.#ground.commit(filesOf(this.#project, this.#head));
  }

  async #pull(user: User): Promise<void> {
    this.#checkouts.set(user, this.#head);
    await this.#ground.pull(user);
  }

  #edit(path: string, name?: string): void {
    const values = { ...this.#ownersFiles[path], ...(name && { [name]: this.newValue() }) };
    this.#ownersFiles[path] = values;
    writeFiles(this.#ground.folderOf("owner"), { [path]: envFileText(values) });
  }

  #fileFlag(user: User): string {
    return `-f ${join(this.#ground.folderOf(user), "compose.yaml")}`;
  }

  async #deploy(user: User, pulls: boolean, flags = ""): Promise<Command> {
    if (pulls) await this.#pull(user);
    const commit = this.#checkouts.get(user) ?? this.#head;
    return {
      user,
      line: `deploy --resolve-image never ${this.#fileFlag(user)}${flags}`,
      refusal: () => {
        if (commit.number < this.asked.commit.number && commit.number !== this.asked.madeBy)
          return /undoes the newer commit/;
        return Object.keys(this.asked.byHand).length > 0 ? /changed by hand/ : undefined;
      },
      apply: (output) => {
        if (user === "owner") this.#storeEdits(flags.includes("--profile"), output);
        const isNew = !output.includes("No changes");
        const number = Math.max(commit.number, isNew ? 0 : this.asked.commit.number);
        this.asked = structuredClone({
          commit: { ...commit, number },
          madeBy: isNew ? commit.number : this.asked.madeBy,
          files: { [trackedFile]: commit.defaults },
          stored: this.#stored,
          byHand: {},
        });
      },
    };
  }

  // A deploy stores the changed lines that the project uses. A line that is new to the store may be kept out.
  #storeEdits(withTool: boolean, output: string): void {
    const shapes = Object.entries(this.#project.services);
    const read = shapes.flatMap(([name, { envFiles }]) =>
      withTool || name !== tool ? envFiles : [],
    );
    const used = shapes.flatMap(([, { uses, mounts, networks }]) => [
      ...uses,
      ...mounts,
      ...networks,
    ]);
    if (used.includes("URL") && this.#ownersFiles[".env"]?.["URL"]) used.push("PW1");
    for (const [path, lines] of Object.entries(this.#ownersFiles)) {
      const sent = this.#sentFiles[path] ?? {};
      this.#sentFiles[path] = sent;
      for (const [name, value] of Object.entries(lines)) {
        const isRead = read.includes(path) || (path === ".env" && used.includes(name));
        if (!isRead || sent[name] === value) continue;
        if (new RegExp(`^Kept .*\\b${name}\\b.*'s ${path} `, "m").test(output)) {
          this.#stored.imported[path] = { [name]: noValue, ...this.#stored.imported[path] };
          continue;
        }
        storeLine(this.#stored, path, name, value);
        sent[name] = value;
      }
    }
  }

  // After a rollback the release has other variables than those that are stored, and a command changes both.
  #env(user: User, line: string, change: (stored: Stored, output: string) => void): Command {
    return {
      user,
      line: `env ${line}`,
      apply: (output) => {
        for (const stored of [this.#stored, this.asked.stored]) change(stored, output);
      },
    };
  }

  #set(name: string): Command {
    const value = this.newValue();
    return this.#env("colleague", `set -p shop ${name}=${value}`, ({ set, removed }) => {
      this.#everSet.add(name);
      set[name] = value;
      removed.delete(name);
    });
  }

  #unset(name: string): Command {
    const fromFiles = this.#everSet.has(name) && !(name in this.#stored.set);
    const line = `unset -p shop ${name}${fromFiles ? " --from-files" : ""}`;
    return this.#env("colleague", line, ({ set, imported, removed }) => {
      delete set[name];
      if (fromFiles) removed.add(name);
      for (const lines of Object.values(imported)) if (name in lines) lines[name] = noValue;
    });
  }

  #import(path: string, edited: string | undefined): Command {
    this.#edit(path, edited);
    const lines = { ...this.#ownersFiles[path] };
    const line = `import ${this.#fileFlag("owner")} ${join(this.#ground.folderOf("owner"), path)}`;
    return this.#env("owner", line, (stored, output) => {
      this.#sentFiles[path] = { ...lines };
      for (const [name, value] of Object.entries(lines)) {
        if (!output.includes(`${name} keeps the value`)) storeLine(stored, path, name, value);
        else stored.imported[path] = { ...stored.imported[path], [name]: value };
      }
    });
  }

  #rollback(back: number, restores: boolean): Command | undefined {
    const [number, release] = [...this.#history].at(-1 - back) ?? [];
    if (release === undefined) return undefined;
    const [byHand, restored] = [Object.entries(this.asked.byHand), release.asked.byHand];
    // The mount is the same whatever its value.
    const undoes = byHand.some(([key, value]) =>
      key.endsWith("mount") ? !(key in restored) : value !== restored[key],
    );
    return {
      user: "colleague",
      line: `rollback shop --to ${number}${restores ? " --restore-values" : ""}`,
      earlier: release.seen,
      refusal: () => (undoes ? /changed by hand/ : undefined),
      // A variable may change the same list of mounts.
      optionalRefusal: byHand.length > 0 ? /changed by hand|restore:shop/ : /restore:shop/,
      apply: () => {
        if (restores) this.#stored = structuredClone(release.asked.stored);
        const stored = withRemoved(this.#stored, release.asked);
        this.asked = structuredClone({ ...release.asked, stored });
      },
    };
  }
}

// A new line ends an override, whose value the other stored files keep.
function storeLine(
  { set, imported, removed }: Stored,
  path: string,
  name: string,
  value: string,
): void {
  for (const lines of Object.values(imported))
    if (name in lines && lines[name] !== noValue) lines[name] = set[name] ?? lines[name] ?? noValue;
  imported[path] = { ...imported[path], [name]: value };
  delete set[name];
  removed.delete(name);
}

// Today's values, and those of an earlier release that have been removed since, unless Git has one.
function withRemoved(today: Stored, { stored: earlier, files }: Asked): Stored {
  const result = structuredClone(today);
  const defining = [today.set, ...Object.values(today.imported)];
  const isRemoved = (name: string) =>
    (today.removed.has(name) || !(name in (files[trackedFile] ?? {}))) &&
    defining.every((lines) => (lines[name] ?? noValue) === noValue);
  const removedOf = (values: Values) =>
    Object.fromEntries(Object.entries(values).filter(([name]) => isRemoved(name)));
  Object.assign(result.set, removedOf(earlier.set));
  for (const [path, lines] of Object.entries(earlier.imported))
    result.imported[path] = { ...result.imported[path], ...removedOf(lines) };
  for (const name of today.removed) if (!earlier.removed.has(name)) result.removed.delete(name);
  return result;
}
