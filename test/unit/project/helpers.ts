import type { ComposeSource } from "../../../src/project/load/load.ts";
import { problemLine } from "../../../src/project/problems.ts";
import type { StackModel } from "../../../src/project/schema/stack-model.ts";
import { readStack } from "../../../src/project/semantics/read-stack.ts";

export interface ReadResult {
  readonly model: StackModel;
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
}

export interface World {
  readonly environment?: Readonly<Record<string, string>>;
  /** Contents of files by absolute path. Compose files are in /p. */
  readonly files?: Readonly<Record<string, string>>;
}

/** Reads compose files with these texts, named f.yml, f2.yml and so on, in the directory /p. */
export function read(texts: string | readonly string[], world: World = {}): ReadResult {
  const list = typeof texts === "string" ? [texts] : texts;
  const sources: ComposeSource[] = list.map((text, at) => ({
    file: `f${at === 0 ? "" : at + 1}.yml`,
    text,
  }));
  const { files = {}, environment = {} } = world;
  const { model, problems } = readStack(sources, "/p", (name) => environment[name], {
    readBytes: (path) => (Object.hasOwn(files, path) ? Buffer.from(files[path] ?? "") : undefined),
  });
  problems.refuseDropped();
  return {
    model,
    errors: problems.errors.map(problemLine),
    warnings: problems.warnings.map(problemLine),
  };
}

/** The decoded fields of a service. The compose file must have no errors. */
export function fieldsOf(
  result: ReadResult,
  name: string,
): StackModel["services"][number]["fields"] {
  if (result.errors.length > 0) throw new Error(result.errors.join("\n"));
  const found = result.model.services.find((service) => service.name === name);
  if (found === undefined) throw new Error(`no service ${name}`);
  return found.fields;
}
