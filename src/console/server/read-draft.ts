import { basename, relative } from "node:path";
import type {
  StackDraftJson,
  StackPreviewJson,
  StackProblemJson,
} from "../../api/wire/console-stack.ts";
import { decodeText } from "../../base/decode-text.ts";
import { errorMessage, invalidArgument } from "../../base/errors.ts";
import { checkFileSize } from "../../base/flag-file.ts";
import { field } from "../../base/json-field.ts";
import type { Session } from "../../cli/session.ts";
import { convertProjectMounts } from "../../operations/plan/place-folders.ts";
import { type Disk, emptyScan } from "../../project/folders/disk.ts";
import { checkStackName } from "../../project/names.ts";
import { type Problem, problemLine } from "../../project/problems.ts";
import type { StackModel } from "../../project/schema/stack-model.ts";
import { readStack, type StackFiles } from "../../project/semantics/read-stack.ts";
import { textField } from "./fields.ts";

const virtualRoot = "/<editor>";
/**
 * The virtual working directory of a draft (a compose file typed into the console's editor). It is deeply nested so
 * that resolved paths with ".." are still recognizable as relative.
 */
const virtualFolder = virtualRoot.repeat(16);
const draftFileName = "the compose file";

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
 * Parses a draft into a stack model, which is usable if there are no errors. The text is untrusted, so it has no access
 * to local files or environment variables.
 */
export function readDraft(
  draft: StackDraftJson,
): StackPreviewJson & { readonly model: StackModel } {
  const bytes = Buffer.from(draft.text);
  checkFileSize(bytes.length, draftFileName);
  const sources = [{ file: draftFileName, text: decodeText(bytes, draftFileName) }];
  const { model, problems } = readStack(sources, virtualFolder, () => undefined, filesOf(draft));
  problems.refuseDropped();
  const errors = problems.errors.map(problemJson);
  return { model, errors, warnings: problems.warnings.map(problemJson) };
}

/** Fills relative mounts from the attached files, falling back to their content in the running stack. */
export async function resolveDraftMounts(
  session: Session,
  draft: StackDraftJson,
  parsed: StackModel,
  dryRun: boolean,
): Promise<{ readonly model: StackModel; readonly errors: StackProblemJson[] }> {
  const hasRelativeMounts = Boolean(parsed.paths?.inProject.length);
  const hasMountSettings = Boolean(parsed.paths?.choices.size); // From `x-skep-mounts`.
  if (!hasRelativeMounts && !hasMountSettings) return { model: parsed, errors: [] };
  try {
    const model = await convertProjectMounts(session, draft.name, parsed, {
      dryRun,
      quiet: true,
      disk: diskOf(filesOf(draft)),
    });
    return { model, errors: relativeBindErrors(model) };
  } catch (error) {
    return { model: parsed, errors: [{ message: withRelativePaths(errorMessage(error)) }] };
  }
}

// Browsers do not expose file modes, so a file is executable if it starts with a shebang.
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

// Browsers expose only a file's base name, so attachments are looked up by that.
function filesOf({ files, variables }: StackDraftJson): StackFiles {
  const contents = new Map(Object.entries(files));
  const paths = new Map<string, string>();
  return {
    mountsPaths: true,
    readBytes(path) {
      if (path === `${virtualFolder}/.env` && variables !== "") return Buffer.from(variables);
      const name = basename(path);
      const content = contents.get(name);
      if (content === undefined) return undefined;
      const earlierPath = paths.get(name);
      if (earlierPath !== undefined && earlierPath !== path) {
        const text = `${earlierPath} and ${path} have the same file name; rename one of them`;
        throw invalidArgument(withRelativePaths(text));
      }
      paths.set(name, path);
      const bytes = Buffer.from(content, "base64");
      checkFileSize(bytes.length, name);
      return bytes;
    },
  };
}

function relativeBindErrors({ services }: StackModel): StackProblemJson[] {
  return services.flatMap(({ name, fields }) =>
    (fields.volumes ?? [])
      .filter(({ source }) => source?.startsWith(virtualRoot))
      .map(({ source }) => ({
        message: withRelativePaths(
          `services.${name}.volumes: ${source} is relative, but the editor has no folder; give its absolute path on the nodes`,
        ),
      })),
  );
}

function problemJson(problem: Problem): StackProblemJson {
  const isInEditor = problem.location.file === draftFileName;
  const text = withRelativePaths(isInEditor ? problem.message : problemLine(problem));
  const message = problem.kind === "missing-file" ? `${text}; add it with "Attach files"` : text;
  return isInEditor ? { message, line: problem.location.line } : { message };
}

function withRelativePaths(text: string): string {
  return text.replaceAll(/(\/<editor>)+/g, (path) => relative(virtualFolder, path) || ".");
}
