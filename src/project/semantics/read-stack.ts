import type { Variables } from "../../api/syntax/variables/substitute.ts";
import { must } from "../../base/assert.ts";
import { decodeText } from "../../base/decode-text.ts";
import { defined } from "../../base/defined.ts";
import { errorMessage } from "../../base/errors.ts";
import { layeredValues } from "../load/env-layers.ts";
import { type ComposeSource, type Files, loadTree } from "../load/load.ts";
import { objectName } from "../names.ts";
import { Problems } from "../problems.ts";
import { checkObjects } from "../schema/check-objects.ts";
import { checkProject, type Purpose } from "../schema/check-project.ts";
import { checkRoutes } from "../schema/check-routes.ts";
import type { BuildFields } from "../schema/decode-service.ts";
import { dependenciesOf, inDeployOrder } from "../schema/dependencies.ts";
import { findInvalidImages } from "../schema/invalid-images.ts";
import { checkExtensionKeys } from "../schema/misplaced-keys.ts";
import { decodeProject, locationOf, type Project, type ProjectService } from "../schema/project.ts";
import { readProjectPaths } from "../schema/project-paths.ts";
import { checkPortAddresses } from "../schema/service-ports.ts";
import type { StackFile, StackModel } from "../schema/stack-model.ts";
import { seccompFileOf, seccompOption } from "../values/security-options.ts";
import { withAnswers, withRecordedRefusal } from "./answer-labels.ts";
import type { ClientInputs } from "./container.ts";
import { noContext, type UpContext } from "./draft.ts";
import { reportParserDifferences, warnOfKeptValues } from "./parser-differences.ts";
import { decodeUpProject, finishUpModel } from "./up-project.ts";

/** Access to files. */
export interface StackFiles extends Pick<Files, "envFiles"> {
  /** Returns the content of a file, or undefined when it does not exist. */
  readBytes(path: string): Buffer | undefined;
  /** If present, replaces `readBytes` for everything except secrets and configs. `use` is set for env files. */
  readText?(path: string, use?: EnvUse): string | undefined;
  /** The variables stored in the cluster for a service. They override its env files. */
  storedFor?(service: ProjectService, all: readonly ProjectService[]): ReadonlyMap<string, string>;
}

/** Why an env file is read: to interpolate compose files, or as a service's `env_file`. */
type EnvUse = "variables" | "env_file";

/**
 * Reads compose files into the model of a stack. Check the returned `problems` before you use the model, and call their
 * `refuseDropped` first unless a release has recorded the files. Relative paths start at `folder`.
 */
export function readStack(
  sources: readonly ComposeSource[],
  folder: string,
  environment: Variables,
  files: StackFiles,
  purpose: Purpose = "deploy",
  context: UpContext = noContext,
): { readonly model: StackModel; readonly problems: Problems; readonly variables: Variables } {
  const read = (stackSyntaxFiles: readonly string[]) => {
    const problems = new Problems(purpose === "up", stackSyntaxFiles);
    return readOnce(sources, folder, environment, files, purpose, context, problems);
  };
  const first = read([]);
  // `harmful` lists the variables that Compose's rules give a suspect value, unlike those of `skep stack deploy`.
  if (first.harmful.length === 0 || context.deployedSpecs.length === 0) return first;
  // Compose's parsing rules would change values that the running stack uses, such as a database password. Re-read the
  // affected files with the other rules, so that the stack still deploys with its current values.
  const second = read(first.harmful.map(({ location }) => location.file));
  warnOfKeptValues(first.harmful, second.problems);
  return second;
}

function readOnce(
  sources: readonly ComposeSource[],
  folder: string,
  environment: Variables,
  files: StackFiles,
  purpose: Purpose,
  context: UpContext,
  problems: Problems,
) {
  const texts = {
    read: (path: string, use?: EnvUse) => readTextFile(files, path, use),
    envFiles: files.envFiles,
  };
  const { tree, variables } = loadTree(sources, folder, environment, texts, problems);
  const reader = new ContentReader(variables, files, problems);
  // `up` holds the settings that only `skep deploy` applies.
  const { project, up } =
    purpose === "up"
      ? decodeUpProject(tree, context, reader.clientInputs(), problems)
      : { project: decodeProject(tree, problems, purpose === "build"), up: undefined };
  if (problems.errors.length === 0) checkProject(project, problems, tree.location, purpose);
  checkObjects(project, tree, problems);
  checkExtensionKeys(tree, problems);
  for (const service of project.services) {
    checkRoutes(service, problems);
    checkPortAddresses(service, problems);
  }
  const { version, name, backup, onUndo } = project;
  const model: StackModel = {
    ...defined({ version, name, backup, onUndo }),
    ...(up && { isComposeMode: true, up }),
    ...(up && { paths: readProjectPaths(tree, folder, sources, problems) }),
    services: inDeployOrder(project).map((service) => ({
      ...reader.service(service, project),
      ...defined({ build: buildOf(service, folder, variables) }),
    })),
    networks: withExternalNames(project.networks),
    volumes: withExternalNames(project.volumes),
    secrets: reader.contents("secret", withExternalNames(project.secrets), project, context),
    configs: reader.contents("config", withExternalNames(project.configs), project, context),
    ...findInvalidImages(project.services),
    // This comes last, because reading the services can drop entries too.
    ...(problems.dropped.length > 0 && { dropped: problems.dropped }),
  };
  const harmful = reportParserDifferences(model, context, problems);
  const finished = up ? finishUpModel(model, context) : withRecordedRefusal(model);
  return { model: withAnswers(finished, project.answers), problems, variables, harmful };
}

// A build argument without a value is taken from the environment, or else keeps the Dockerfile's default.
function buildOf(
  { fields: { build } }: ProjectService,
  folder: string,
  variables: Variables,
): BuildFields | undefined {
  if (build === undefined) return undefined;
  const args = Object.entries(build.args ?? {}).map(([name, value]) => [
    name,
    value ?? variables(name) ?? null,
  ]);
  return { context: folder, ...build, args: Object.fromEntries(args) };
}

class ContentReader {
  readonly #environment: Variables;
  readonly #files: StackFiles;
  readonly #problems: Problems;

  constructor(environment: Variables, files: StackFiles, problems: Problems) {
    this.#environment = environment;
    this.#files = files;
    this.#problems = problems;
  }

  clientInputs(): ClientInputs {
    return {
      variables: this.#environment,
      exists: (path) => this.#files.readBytes(path) !== undefined,
      readEnvFile: (path) => {
        const text = readTextFile(this.#files, path);
        if (text === undefined) return undefined;
        return layeredValues([{ file: path, text }], this.#environment, this.#problems);
      },
    };
  }

  // The service's `environment` takes precedence over env files. Names without a value get the client's value.
  service(service: ProjectService, project: Project): StackModel["services"][number] {
    const { environment: inlineVariables, env_file: envFiles = [], ...fields } = service.fields;
    const stored =
      envFiles.length > 0 ? this.#files.storedFor?.(service, project.services) : undefined;
    const layers = envFiles.flatMap(({ path = "", required = true, format }) => {
      const text = readTextFile(this.#files, path, "env_file");
      if (text !== undefined) return { file: path, text, isRaw: format === "raw" };
      const message = `services.${service.name}.env_file: there is no file ${path}`;
      if (required) this.#problems.error(locationOf(service, "env_file"), message, "missing-file");
      return [];
    });
    const inline = new Map(Object.entries(inlineVariables ?? {}));
    const environment: Record<string, string | null> = layeredValues(
      layers,
      this.#environment,
      this.#problems,
      {
        name: service.name,
        stored: (name) => stored?.get(name),
        environment: (name) => inline.get(name) ?? undefined,
      },
    );
    for (const [name, value] of stored ?? []) environment[name] = value;
    for (const [name, value] of inline) {
      environment[name] = value ?? this.#environment(name) ?? null;
    }
    return {
      name: service.name,
      fields: {
        ...fields,
        ...defined({
          build: service.writtenBuild,
          security_opt: fields.security_opt?.flatMap((option) =>
            this.#resolveSecurityOption(option, service),
          ),
        }),
        ...(inlineVariables === undefined && envFiles.length === 0 ? {} : { environment }),
      },
      dependsOn: dependenciesOf(service, project),
    };
  }

  contents(
    noun: "secret" | "config",
    objects: Readonly<Record<string, StackFile>>,
    project: Project,
    { stack, keepsFile }: UpContext,
  ): Record<string, StackFile> {
    // Build secrets need their local content, so they cannot fall back on a deployed secret.
    const buildSecrets =
      noun === "secret"
        ? project.services.flatMap(({ fields }) => fields.build?.secrets ?? [])
        : [];
    return Object.fromEntries(
      Object.entries(objects).map(([name, object]) => {
        const { file } = object;
        const fullName = objectName(stack, name, object);
        const canUseDeployed =
          keepsFile && file && !buildSecrets.some(({ source }) => source === name);
        if (canUseDeployed && this.#isMissing(file) && keepsFile(noun, fullName, file))
          return [name, { name: fullName, external: true }];
        const data =
          object.external === true ? undefined : this.#readData(noun, name, object, project);
        return [name, data === undefined ? object : { ...object, data }];
      }),
    );
  }

  #isMissing(path: string): boolean {
    try {
      return this.#files.readBytes(path) === undefined;
    } catch {
      return false; // `#readData` reports the error.
    }
  }

  #readData(
    noun: "secret" | "config",
    name: string,
    { file, environment, content }: StackFile,
    project: Project,
  ): Buffer | undefined {
    if (content !== undefined) return Buffer.from(content);
    const location = must(project.locations.get(`${noun}s.${name}`), "the place of an object");
    const path = `${noun}s.${name}`;
    if (environment !== undefined) {
      const value = this.#environment(environment);
      if (value !== undefined) return Buffer.from(value);
      this.#problems.error(location, `${path}.environment: variable ${environment} is not set`);
    } else if (file !== undefined) {
      try {
        const bytes = this.#files.readBytes(file);
        if (bytes !== undefined) return bytes;
        this.#problems.error(location, `${path}.file: there is no file ${file}`, "missing-file");
      } catch (error) {
        this.#problems.error(location, `${path}.file: ${errorMessage(error)}`);
      }
    }
    return undefined;
  }

  #resolveSecurityOption(option: string, service: ProjectService): string[] {
    const path = seccompFileOf(option);
    if (path === undefined) return [option];
    try {
      const content = readTextFile(this.#files, path);
      if (content === undefined) throw new Error("there is no such file");
      return [seccompOption(content)];
    } catch (error) {
      const message = `services.${service.name}.security_opt: ${option}: ${errorMessage(error)}; correct the profile, or remove the option`;
      this.#problems.drop({ location: locationOf(service, "security_opt"), message });
      return [];
    }
  }
}

function readTextFile(files: StackFiles, path: string, use?: EnvUse): string | undefined {
  if (files.readText) return files.readText(path, use);
  const bytes = files.readBytes(path);
  return bytes === undefined ? undefined : decodeText(bytes, path);
}

// An external object without a name is named after its key.
function withExternalNames<T extends { name?: string; external?: boolean }>(
  objects: Readonly<Record<string, T>>,
): Record<string, T> {
  return Object.fromEntries(
    Object.entries(objects).map(([key, object]) => {
      if (object.external === false) {
        const { external: _, ...rest } = object;
        return [key, rest as T];
      }
      return [key, object.external === true ? { ...object, name: object.name ?? key } : object];
    }),
  );
}
