import { rmSync } from "node:fs";
import { join } from "node:path";
import { writeFiles } from "../../../support/folders.ts";
import { fileOf, type Key, keys, privateFilesOf, type Values } from "./project.ts";

/** One user's private files and shell. */
export class Checkout {
  readonly folder: string;
  /** What the private files hold. */
  readonly values: Values;
  shell: Values = {};
  /** The edits that no deploy or import has applied yet. */
  edits: Values = {};
  /** Those of the edits that are newer than every other write of their key. */
  newestEdits: Values = {};
  /** The keys that the stack has had from this checkout. An edit of another one may be kept out, or need an answer. */
  readonly #supplied = new Set<Key>();

  constructor(folder: string, values: Values) {
    [this.folder, this.values] = [folder, { ...values }];
    rmSync(folder, { recursive: true, force: true });
  }

  /** The edits that a deploy must apply. */
  get writes(): Values {
    return Object.fromEntries(
      Object.entries(this.newestEdits).filter(([key]) => this.#supplied.has(key as Key)),
    );
  }

  get newFiles(): string[] {
    return keys.flatMap((key) => (this.#supplied.has(key) ? [] : fileOf[key]));
  }

  /** Notes that a deploy with the files has succeeded. */
  noteDeploy(running: Values): void {
    const runs = (key: Key) => running[key] === this.values[key];
    for (const key of keys) {
      const isWhole = keys.every((other) => fileOf[other] !== fileOf[key] || runs(other));
      if (isWhole) this.#supplied.add(key);
      if (runs(key) || this.#supplied.has(key)) this.forgetEdit(key);
    }
  }

  becomeNewFor(key: Key): void {
    this.#supplied.delete(key);
  }

  edit(key: Key, value: string): void {
    this.values[key] = this.edits[key] = this.newestEdits[key] = value;
  }

  /** Takes a value that somebody else has written. */
  copy(key: Key, value: string): void {
    this.values[key] = value;
    this.forgetEdit(key);
  }

  forgetEdit(key: Key): void {
    delete this.edits[key];
    delete this.newestEdits[key];
  }

  /** The values of the files that answers such as `values:.env` name. */
  answeredBy(names: readonly string[]): Values {
    const named = keys.filter((key) => names.includes(`values:${fileOf[key]}`));
    return Object.fromEntries(named.map((key) => [key, this.values[key]]));
  }

  writeFiles(): void {
    writeFiles(this.folder, privateFilesOf(this.values));
  }

  removeFiles(): void {
    for (const key of keys) rmSync(this.pathOf(fileOf[key]), { force: true });
  }

  pathOf(file: string): string {
    return join(this.folder, file);
  }
}
