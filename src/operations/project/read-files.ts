import { readFileSync, statSync } from "node:fs";
import { decodeText } from "../../base/decode-text.ts";
import { checkFileSize } from "../../base/flag-file.ts";
import type { ComposeSource, Files } from "../../project/load/load.ts";
import { problemLine } from "../../project/problems.ts";
import type { Purpose } from "../../project/schema/check-project.ts";
import { readProjectName } from "../../project/schema/project-name.ts";
import type { StackModel } from "../../project/schema/stack-model.ts";
import type { UpContext } from "../../project/semantics/draft.ts";
import { readStack } from "../../project/semantics/read-stack.ts";

/** The texts of compose files on this machine. */
export interface ComposeFiles extends Pick<Files, "envFiles"> {
  readonly sources: readonly ComposeSource[];
  /** Needed when reading with `docker compose up` semantics (purpose "up"). */
  readonly context?: UpContext;
  /** The base for relative paths. */
  readonly folder: string;
  /** Variables that override the environment. */
  readonly variables?: Readonly<Record<string, string>>;
}

/** Like `readStack`, with the environment and the files of this machine. */
export function parseFiles(
  { sources, folder, envFiles, variables, context }: ComposeFiles,
  purpose: Purpose,
): ReturnType<typeof readStack> {
  const values = new Map(Object.entries({ ...process.env, ...variables }));
  return readStack(
    sources,
    folder,
    (name) => values.get(name),
    { envFiles, readBytes },
    purpose,
    context,
  );
}

/** Like `readProjectName`, with the environment and the files of this machine. */
export function readName({ sources, folder, envFiles }: ComposeFiles): string | undefined {
  const values = new Map(Object.entries(process.env));
  const read = (path: string) => {
    const bytes = readBytes(path);
    return bytes && decodeText(bytes, path);
  };
  return readProjectName(sources, folder, (name) => values.get(name), { envFiles, read });
}

/** Throws all errors of the files together, each with its source location. */
export function readModel(
  files: ComposeFiles,
  purpose: Purpose,
): { model: StackModel; warnings: string[] } {
  const { model, problems } = parseFiles(files, purpose);
  problems.refuseDropped();
  problems.check();
  return { model, warnings: problems.warnings.map(problemLine) };
}

/** Undefined if there is no such file. */
export function readBytes(path: string): Buffer | undefined {
  const stats = statSync(path, { throwIfNoEntry: false });
  if (stats?.isFile() !== true) return undefined;
  checkFileSize(stats.size, path);
  return readFileSync(path);
}
