import { relative, resolve } from "node:path";
import type { Variables } from "../../api/syntax/variables/substitute.ts";
import type { InputFileJson, StoredJson, ValuesJson } from "../../api/wire/variables.ts";
import type { ComposeSource } from "../load/load.ts";
import type { ProjectService } from "../schema/project.ts";
import { deployedSpecOf, type UpContext } from "../semantics/draft.ts";
import { readStack, type StackFiles } from "../semantics/read-stack.ts";
import { linesIn, placeholdersIn, withoutNames } from "./env-texts.ts";
import { importedAt, overridesOf, storedDotenvs, storedText } from "./stored-files.ts";

/** The files of a project, either on this machine or as recorded by a release (an earlier deploy). */
export interface ProjectSource extends Pick<StackFiles, "readBytes"> {
  readonly sources: readonly ComposeSource[];
  readonly folder: string;
  readonly envFiles: readonly ComposeSource[];
  /** The files of the current release, including the env files of services in inactive profiles. */
  readonly otherFiles?: readonly InputFileJson[];
  readonly shell: Variables;
  readText(path: string, isEnvFile: boolean): string | undefined;
}

/** A project on this machine. */
export interface Checkout extends ProjectSource {
  /** Whether the default `.env` applies but does not exist. */
  readonly lacksDotenv: boolean;
  readonly folderInRepository: string;
  /** Identifies this checkout. */
  readonly owner: string;
  /** Whether git tracks a file. Undefined without git. */
  isTracked(path: string): boolean | undefined;
}

export interface LoadedProject extends ReturnType<typeof readStack> {
  /** The names of the variables that were looked up. */
  readonly referenced: ReadonlySet<string>;
  /** The files that the compose files refer to, except those of secrets and configs. */
  readonly files: readonly InputFileJson[];
  /** The env files used to interpolate the compose files. */
  readonly envFiles: readonly ComposeSource[];
  /** The services that have `env_file`, before those files are merged into their environment. */
  readonly envFileUsers: readonly ProjectService[];
  /** The absolute paths of the `env_file` entries that do not exist. */
  readonly missing: ReadonlySet<string>;
}

/**
 * Reads a project, applying the variables that `skep env` has stored for its stack. An imported file overrides the
 * project's file at the same path, and single values override all env files.
 */
export function readInputs(
  source: ProjectSource,
  stored: StoredJson,
  context: UpContext,
  allowMissingEnvFiles: boolean,
): LoadedProject {
  const { sources, folder, shell, readBytes, otherFiles = [] } = source;
  const envFiles = storedDotenvs(stored, folder, source.envFiles);
  const overrides = new Map(Object.entries(overridesOf(stored, context.stack)));
  const [referenced, missing] = [new Set<string>(), new Set<string>()];
  const files = new Map<string, InputFileJson>();
  const readText: NonNullable<StackFiles["readText"]> = (path, use) => {
    // The including compose file has already loaded this env file.
    if (use === "variables" && envFiles.some(({ file }) => file === path)) return "";
    const isEnvFile = use !== undefined;
    const Kind = isEnvFile ? "env" : "other";
    const Path = relative(folder, path);
    const load = () => {
      const text = source.readText(path, isEnvFile);
      return isEnvFile ? storedText(stored, Path, text) : text;
    };
    const Text = files.get(Kind + Path)?.Text ?? load();
    if (Text === undefined) {
      if (use !== "env_file") return undefined;
      missing.add(path);
      return allowMissingEnvFiles ? "" : undefined;
    }
    files.set(Kind + Path, { Kind, Path, Text, Owner: "" });
    // Placeholders are the lines that `skep env unset` leaves behind.
    return isEnvFile ? withoutNames(Text, placeholdersIn(Text)) : Text;
  };
  const environment: Variables = (name) => {
    referenced.add(name);
    return shell(name) ?? overrides.get(name);
  };
  const read = (storedFor: NonNullable<StackFiles["storedFor"]>) =>
    readStack(
      sources,
      folder,
      environment,
      { envFiles, readBytes, readText, storedFor },
      "up",
      context,
    );

  // The first pass discovers which variables the project uses, and where. The second gives each service its overrides.
  const envFileUsers: ProjectService[] = [];
  const first = read((service) => {
    envFileUsers.push(service);
    return overrides;
  });
  const used = new Set(referenced);
  const found = { referenced: used, files: [...files.values()], envFiles, envFileUsers, missing };
  const needsSecondPass = envFileUsers.length > 0 && (overrides.size > 0 || missing.size > 0);
  if (!needsSecondPass) return { ...first, ...found };
  const namesByPath = new Map(
    [...otherFiles, ...(stored.Imports?.Files ?? []), ...found.files]
      .filter(({ Kind }) => Kind === "env")
      .map(({ Path, Text }) => [resolve(folder, Path), [...linesIn(Text).keys()]]),
  );
  const namesInEnvFiles = new Set([...namesByPath.values()].flat());
  const dotenvValues = Object.keys(importedAt(stored, ".env")?.Values ?? {}).map(
    (name) => [name, first.variables(name) ?? ""] as const,
  );
  const second = read((service) => {
    const lacksRequiredFile = service.fields.env_file?.some(
      ({ path = "", required = true }) => required && missing.has(path),
    );
    // The imported `.env` and all overrides stand in for the missing file.
    if (lacksRequiredFile) return new Map([...dotenvValues, ...overrides]);
    const running = deployedSpecOf(context, service.name)?.TaskTemplate.ContainerSpec?.Env ?? [];
    const serviceVariables = new Set([
      ...envFilePathsOf(service).flatMap((path) => namesByPath.get(path) ?? []),
      ...running.map((text) => text.replace(/=.*/s, "")),
    ]);
    // The password in db.env must not reach the service that has only web.env.
    const hasDotenv = envFiles.some(({ file }) => envFilePathsOf(service).includes(file));
    const belongsElsewhere = (name: string) =>
      namesInEnvFiles.has(name) || (used.has(name) && !hasDotenv);
    return new Map(
      [...overrides].filter(([name]) => serviceVariables.has(name) || !belongsElsewhere(name)),
    );
  });
  return { ...second, ...found };
}

/**
 * The variables that need no masking, because their values (such as "postgres") appear in the stack name or `texts`.
 */
export function publicNames(stack: string, texts: readonly string[], values: ValuesJson): string[] {
  return Object.entries(values).flatMap(([name, value]) =>
    [stack, ...texts].some((text) => text.includes(value)) ? name : [],
  );
}

/** The paths of a service's env files. */
export function envFilePathsOf({ fields }: ProjectService): string[] {
  return (fields.env_file ?? []).map(({ path = "" }) => path);
}
