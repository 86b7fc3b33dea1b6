import { relative, resolve } from "node:path";
import type { InputFileJson, InputsJson } from "../../api/wire/variables.ts";
import type { ComposeSource } from "../load/load.ts";
import { dotenvsOf, isEnvFile } from "./env-texts.ts";
import type { ReadFile } from "./fill/moved-files.ts";
import type { Checkout } from "./read-inputs.ts";
import { fileFinder, gitOwner } from "./sources.ts";

/** The env files that a deploy has come across so far. */
export class EnvFiles {
  /** Those of the checkout, with their own texts. `Owner` tells the private ones from those in Git. */
  readonly local: InputFileJson[] = [];
  /** Those that the checkout lacks, as the last deploy recorded them. */
  readonly retained: InputFileJson[] = [];
  /** Those that neither has. */
  readonly #absent: ReadFile[] = [];
  /** The files that interpolate the compose files. Like `read`, it leaves the lines of private files to the store. */
  readonly dotenvs: readonly ComposeSource[];
  readonly #checkout: Checkout;
  readonly #findPrevious: ReturnType<typeof fileFinder>;

  constructor(checkout: Checkout, last: InputsJson) {
    const { folder, envFiles, lacksDotenv, folderInRepository } = checkout;
    this.#checkout = checkout;
    this.#findPrevious = fileFinder(last, folderInRepository);
    const previous = lacksDotenv ? dotenvsOf(last.Files.filter(isEnvFile)) : [];
    this.retained.push(...previous.map((file) => ({ ...file, Kind: "dotenv" })));
    // Of several files, one without text may be a `.env` that does not exist.
    const exists = (text: string) => !lacksDotenv && (text !== "" || envFiles.length === 1);
    this.dotenvs =
      previous.length > 0
        ? previous.map(({ Path, Text }) => ({ file: resolve(folder, Path), text: Text }))
        : envFiles.map((source) =>
            exists(source.text)
              ? { ...source, text: this.#add("dotenv", source.file, source.text) }
              : source,
          );
    // A release lists its files by precedence, in which a fallback comes first.
    if (envFiles.some(({ isFallback }) => isFallback)) this.local.reverse();
  }

  get all(): ReadFile[] {
    const lacking = this.retained.map((file) => ({ ...file, Text: undefined }));
    return [...this.local, ...lacking, ...this.#absent];
  }

  /** The text of a service's or an `include`'s env file, or undefined if there is none. */
  read(path: string): string | undefined {
    const Path = relative(this.#checkout.folder, path);
    const isSame = (file: ReadFile) => file.Kind === "env" && file.Path === Path;
    const [known, retained] = [this.local.find(isSame), this.retained.find(isSame)];
    if (known) return publicText(known);
    if (retained || this.#absent.some(isSame)) return retained?.Text;
    const text = this.#checkout.readText(path, true);
    if (text !== undefined) return this.#add("env", path, text);
    const previous = this.#findPrevious("env", Path);
    if (previous) this.retained.push({ ...previous, Path });
    else this.#absent.push({ Kind: "env", Path, Text: undefined });
    return previous?.Text;
  }

  #add(Kind: string, path: string, Text: string): string {
    const { folder, owner, isTracked } = this.#checkout;
    const Path = relative(folder, path);
    // Some CI images have no git, so a file that was tracked is assumed to be tracked still.
    const isInGit = isTracked(path) ?? this.#findPrevious(Kind, Path)?.Owner === gitOwner;
    const file = { Kind, Path, Text, Owner: isInGit ? gitOwner : owner };
    this.local.push(file);
    return publicText(file);
  }
}

function publicText({ Owner, Text }: InputFileJson): string {
  return Owner === gitOwner ? Text : "";
}
