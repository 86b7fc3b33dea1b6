import { relative } from "node:path";
import type { InputFileJson, ValuesJson } from "../../api/wire/variables.ts";
import type { ComposeSource } from "../load/load.ts";
import type { Variables } from "../load/substitute.ts";
import type { UpContext } from "../meaning/draft.ts";
import { presentSpec } from "../meaning/draft.ts";
import { readStack, type StackFiles } from "../meaning/read-stack.ts";
import type { ProjectService } from "../schema/project.ts";
import { joinedText, valuesIn } from "./env-texts.ts";

/** A project on this machine, or as a release has recorded it. */
export interface ProjectSource extends Pick<StackFiles, "readBytes"> {
  readonly sources: readonly ComposeSource[];
  readonly folder: string;
  readonly envFiles: readonly ComposeSource[];
  readonly shell: Variables;
  readText(path: string, isEnvFile: boolean): string | undefined;
}

export interface Reading extends ReturnType<typeof readStack> {
  /** The names of the variables that were looked up. */
  readonly asked: ReadonlySet<string>;
  /** The files that the compose files name, but for secrets and configs. */
  readonly files: readonly InputFileJson[];
  /** The services that have `env_file`, as they are written. */
  readonly users: readonly ProjectService[];
  /** The absolute paths in `env_file` that lead to no file. */
  readonly missing: ReadonlySet<string>;
}

/**
 * Reads a project with a stack's stored variables. They count after the shell and before all env files. With
 * `standsIn`, an env file may be missing.
 */
export function readInputs(
  source: ProjectSource,
  values: ValuesJson,
  context: UpContext,
  standsIn: boolean,
): Reading {
  const { sources, folder, envFiles, shell, readBytes } = source;
  const stored = new Map(Object.entries(values));
  const [asked, missing] = [new Set<string>(), new Set<string>()];
  const files = new Map<string, InputFileJson>();
  const users: ProjectService[] = [];
  const ofDotenv = [...valuesIn(joinedText(envFiles)).keys()];
  const readText: NonNullable<StackFiles["readText"]> = (path, use) => {
    // The including file has passed these variables on already.
    if (use === "variables" && envFiles.some(({ file }) => file === path)) return "";
    const [Kind, Path] = [use === undefined ? "other" : "env", relative(folder, path)];
    const Text = files.get(Kind + Path)?.Text ?? source.readText(path, use !== undefined);
    if (Text !== undefined) files.set(Kind + Path, { Kind, Path, Text, Owner: "" });
    else if (use === "env_file") missing.add(path);
    return Text ?? (use === "env_file" && standsIn ? "" : undefined);
  };
  const names = new Map<string, string[]>();
  const namesOf = (service: ProjectService) =>
    pathsOf(service).flatMap((path) => {
      names.set(path, names.get(path) ?? [...valuesIn(readText(path, "env_file") ?? "").keys()]);
      return names.get(path) ?? [];
    });
  // The password in db.env must not reach the service that has only web.env.
  const storedFor = (service: ProjectService, all: readonly ProjectService[]) => {
    users.push(service);
    if (stored.size === 0) return stored;
    const running = presentSpec(context, service.name)?.TaskTemplate.ContainerSpec?.Env ?? [];
    const own = new Set([...namesOf(service), ...running.map((text) => text.replace(/=.*/s, ""))]);
    if (pathsOf(service).some((path) => missing.has(path))) return stored;
    const placed = new Set([
      ...all.flatMap(namesOf),
      ...ofDotenv.filter((name) => asked.has(name)),
    ]);
    return new Map([...stored].filter(([name]) => own.has(name) || !placed.has(name)));
  };
  const environment: Variables = (name) => {
    asked.add(name);
    return shell(name) ?? stored.get(name);
  };
  const read = readStack(
    sources,
    folder,
    environment,
    { envFiles, readBytes, readText, storedFor },
    "up",
    context,
  );
  return { ...read, asked, files: [...files.values()], users, missing };
}

/** Pure: the variables whose values the compose files or the name of the stack spell out, such as "postgres". */
export function publicNames(stack: string, texts: readonly string[], values: ValuesJson): string[] {
  return Object.entries(values).flatMap(([name, value]) =>
    [stack, ...texts].some((text) => text.includes(value)) ? name : [],
  );
}

/** The paths of a service's env files. */
export function pathsOf({ fields }: ProjectService): string[] {
  return (fields.env_file ?? []).map(({ path = "" }) => path);
}
