import { join } from "node:path";
import { writeFiles } from "../folders.ts";
import type { Ground } from "./ground.ts";
import type { Seen } from "./observe.ts";
import { type Asked, linesOf, noValue, type Stored } from "./oracle.ts";
import {
  type Commit,
  type EnvFiles,
  envFileText,
  filesOf,
  type Project,
  privateFiles,
  tool,
  trackedFile,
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
  readonly #stored: Stored = { set: {}, imported: {}, removed: new Set() };
  readonly #everSet = new Set<string>();
  readonly #ownersFiles: EnvFiles;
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
        return this.#rollback(action.back, action.keeps);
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
        const files = {
          ...this.asked.files,
          ...(user === "owner" && this.#ownersFiles),
          [trackedFile]: commit.defaults,
        };
        const isNew = !output.includes("No changes");
        const number = Math.max(commit.number, isNew ? 0 : this.asked.commit.number);
        this.asked = structuredClone({
          commit: { ...commit, number },
          madeBy: isNew ? commit.number : this.asked.madeBy,
          files,
          stored: this.#stored,
          byHand: {},
        });
        for (const path of Object.keys(files)) this.asked.files[path] = linesOf(this.asked, path);
      },
    };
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
    let isRemoval: boolean | undefined;
    return this.#env(
      "colleague",
      `unset -p shop ${name}${fromFiles ? " --from-files" : ""}`,
      (stored, output) => {
        const files = [
          ...Object.values(stored.imported),
          ...Object.values(this.asked.files),
        ].filter((lines) => name in lines);
        const overrides = name in stored.set && files.every((lines) => lines[name] !== noValue);
        isRemoval ??= fromFiles || !(overrides || output.includes("has its value of"));
        delete stored.set[name];
        stored.removed.delete(name);
        if (!isRemoval) return;
        stored.removed.add(name);
        for (const lines of files) lines[name] = noValue;
      },
    );
  }

  #import(path: string, edited: string | undefined): Command {
    this.#edit(path, edited);
    const lines = { ...this.#ownersFiles[path] };
    const line = `import ${this.#fileFlag("owner")} ${join(this.#ground.folderOf("owner"), path)}`;
    return this.#env("owner", line, ({ set, imported, removed }, output) => {
      imported[path] = { ...lines };
      for (const name of Object.keys(lines)) {
        const override = output.includes(`${name} keeps the value`)
          ? this.#stored.set[name]
          : undefined;
        if (override === undefined) delete set[name];
        else set[name] = override;
        removed.delete(name);
      }
    });
  }

  #rollback(back: number, keeps: boolean): Command | undefined {
    const [number, release] = [...this.#history].at(-1 - back) ?? [];
    if (release === undefined) return undefined;
    const [byHand, restored] = [Object.entries(this.asked.byHand), release.asked.byHand];
    // The mount is the same whatever its value.
    const undoes = byHand.some(([key, value]) =>
      key.endsWith("mount") ? !(key in restored) : value !== restored[key],
    );
    return {
      user: "colleague",
      line: `rollback shop --to ${number}${keeps ? " --keep-variables" : ""}`,
      earlier: release.seen,
      refusal: () => (undoes ? /changed by hand/ : undefined),
      // A variable may change the same list of mounts.
      ...(byHand.length > 0 && { optionalRefusal: /changed by hand/ }),
      apply: (output) => {
        // Without the flag, older values may return only with a warning.
        const isOlder = !keeps && output.includes("get the values of release");
        this.asked = structuredClone({
          ...release.asked,
          ...(!isOlder && { stored: this.#stored }),
        });
      },
    };
  }
}
