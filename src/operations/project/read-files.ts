import { readFileSync, statSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { decodeText } from "../../base/decode-text.ts";
import { invalidArgument } from "../../base/errors.ts";
import { checkFileSize, readBounded, readFlagFile } from "../../base/flag-file.ts";
import type { ComposeSource, Files } from "../../project/load/load.ts";
import { problemLine } from "../../project/problems.ts";
import type { Purpose } from "../../project/schema/check-project.ts";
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

/** Reads the values of `--compose-file`. Throws INVALID_ARGUMENT. */
export async function readComposeFiles(values: readonly string[] = []): Promise<ComposeFiles> {
  const paths = values.flatMap((path) => path.split(","));
  const first = paths[0];
  if (first === undefined) {
    throw invalidArgument(
      "no compose file is given: name one with -c, or use -c - for standard input",
    );
  }
  const sources: ComposeSource[] = [];
  for (const file of paths) {
    const text =
      file === "-"
        ? decodeText(await readBounded(process.stdin, "standard input"), "standard input")
        : await readFlagFile("--compose-file", file);
    sources.push({ file, text });
  }
  return { sources, folder: first === "-" ? process.cwd() : dirname(resolve(first)) };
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
