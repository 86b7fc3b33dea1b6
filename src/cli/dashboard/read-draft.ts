import { basename, relative } from "node:path";
import type {
  StackDraftJson,
  StackPreviewJson,
  StackProblemJson,
} from "../../api/wire/console-stack.ts";
import { decodeText } from "../../base/decode-text.ts";
import { errorMessage, invalidArgument } from "../../base/errors.ts";
import { field } from "../../base/json-field.ts";
import { type Disk, emptyScan } from "../../project/folders/disk.ts";
import { readStack, type StackFiles } from "../../project/meaning/read-stack.ts";
import { checkStackName } from "../../project/names.ts";
import { type Problem, problemLine } from "../../project/problems.ts";
import type { StackModel } from "../../project/schema/stack-model.ts";
import { checkFileSize } from "../input/flag-file.ts";
import { placeFolders } from "../plan/place-folders.ts";
import type { Session } from "../session.ts";
import { textField } from "./fields.ts";

const root = "/<editor>";
/** The imaginary folder of the editor's text. It is deep, so that paths with ".." stay recognizable as relative. */
const folder = root.repeat(16);
const file = "the compose file";

/** Checks the request of the editor. Throws when it is malformed, or the stack's name is invalid. */
export function parseDraft(body: unknown): StackDraftJson {
  const files = field(body, "files") ?? {};
  return {
    name: checkStackName(textField(body, "name")),
    text: textField(body, "text"),
    variables: textField(body, "variables"),
    files: Object.fromEntries(Object.keys(files).map((name) => [name, textField(files, name)])),
    prune: field(body, "prune") === true,
    withRegistryAuth: field(body, "withRegistryAuth") === true,
  };
}

/**
 * Pure: the model of a draft, which is usable if there are no errors. The text may have been pasted from anywhere, so
 * it gets neither the files nor the environment of this machine.
 */
export function readDraft(
  draft: StackDraftJson,
): StackPreviewJson & { readonly model: StackModel } {
  const bytes = Buffer.from(draft.text);
  checkFileSize(bytes.length, file);
  const sources = [{ file, text: decodeText(bytes, file) }];
  const { model, problems } = readStack(sources, folder, () => undefined, filesOf(draft));
  const errors = problems.errors.map(problemJson);
  return { model, errors, warnings: problems.warnings.map(problemJson) };
}

/** Gives relative mounts the attached files, or else what they have in the running stack. */
export async function placeDraft(
  session: Session,
  draft: StackDraftJson,
  written: StackModel,
  dryRun: boolean,
): Promise<{ readonly model: StackModel; readonly errors: StackProblemJson[] }> {
  if (!written.paths?.own.length && !written.paths?.choices.size)
    return { model: written, errors: [] };
  try {
    const model = await placeFolders(session, draft.name, written, {
      dryRun,
      quiet: true,
      disk: diskOf(filesOf(draft)),
    });
    return { model, errors: relativeBinds(model) };
  } catch (error) {
    return { model: written, errors: [{ message: withRelativePaths(errorMessage(error)) }] };
  }
}

// A browser does not tell the mode of a file.
function diskOf({ readBytes }: StackFiles): Disk {
  const bytesOf = (path: string) => readBytes(path) ?? Buffer.alloc(0);
  return {
    typeOf: (path) => (readBytes(path) === undefined ? "unknown" : "file"),
    read: (path) => [bytesOf(path)],
    scan(path) {
      const bytes = bytesOf(path);
      const mode = bytes.toString("latin1", 0, 2) === "#!" ? 0o755 : 0o644;
      return {
        ...emptyScan([{ path: "", type: "file", mode, size: bytes.length, content: "" }]),
        hasFiles: true,
      };
    },
  };
}

// A browser tells only the name of a file, and not its folder.
function filesOf({ files, variables }: StackDraftJson): StackFiles {
  const contents = new Map(Object.entries(files));
  const paths = new Map<string, string>();
  return {
    mountsPaths: true,
    readBytes(path) {
      if (path === `${folder}/.env` && variables !== "") return Buffer.from(variables);
      const name = basename(path);
      const content = contents.get(name);
      if (content === undefined) return undefined;
      if ((paths.get(name) ?? path) !== path) {
        const text = `${paths.get(name)} and ${path} have the same file name; rename one of them`;
        throw invalidArgument(withRelativePaths(text));
      }
      paths.set(name, path);
      const bytes = Buffer.from(content, "base64");
      checkFileSize(bytes.length, name);
      return bytes;
    },
  };
}

function relativeBinds({ services }: StackModel): StackProblemJson[] {
  return services.flatMap(({ name, fields }) =>
    (fields.volumes ?? [])
      .filter(({ source }) => source?.startsWith(root))
      .map(({ source }) => ({
        message: withRelativePaths(
          `services.${name}.volumes: ${source} is relative, but the editor has no folder; give its absolute path on the nodes`,
        ),
      })),
  );
}

function problemJson(problem: Problem): StackProblemJson {
  const isInEditor = problem.location.file === file;
  const text = withRelativePaths(isInEditor ? problem.message : problemLine(problem));
  const message = problem.kind === "missing-file" ? `${text}; add it with "Attach files"` : text;
  return isInEditor ? { message, line: problem.location.line } : { message };
}

function withRelativePaths(text: string): string {
  return text.replaceAll(/(\/<editor>)+/g, (path) => relative(folder, path) || ".");
}
