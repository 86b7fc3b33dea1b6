import { basename, join, resolve } from "node:path";
import type { StackDraftJson } from "../../api/wire/console-stack.ts";
import type { InputsJson, StackValuesJson } from "../../api/wire/variables.ts";
import { decodeText } from "../../base/decode-text.ts";
import { invalidArgument } from "../../base/errors.ts";
import { type Disk, emptyScan } from "../../project/folders/disk.ts";
import { projectRelativePath } from "../../project/schema/project-paths.ts";
import { noContext } from "../../project/semantics/draft.ts";
import { withUneditedTexts } from "../../project/undo-checks/console-edits.ts";
import { finalizeInputs, noInputs } from "../../project/variables/changed-inputs.ts";
import { checkEnvFile } from "../../project/variables/check-env-file.ts";
import { applyCommand, type EnvCommand } from "../../project/variables/edit-stored.ts";
import { dotenvsOf, isDotenvFile, isEnvFile, linesIn } from "../../project/variables/env-texts.ts";
import { shellPath } from "../../project/variables/fill/source-records.ts";
import type { LoadedCheckout } from "../../project/variables/loaded-checkout.ts";
import { withCopiesInStore } from "../../project/variables/migrations/recorded-copies.ts";
import type { Checkout } from "../../project/variables/read-inputs.ts";
import { withStoredValues } from "../../project/variables/recorded/input-groups.ts";
import { keepDeployed } from "../../project/variables/recorded/keep-deployed.ts";
import { hasComposeFiles, replay } from "../../project/variables/recorded/replay.ts";
import { consoleOwner } from "../../project/variables/sources.ts";
import { importedFile } from "../../project/variables/stored-files.ts";
import type { Project } from "../project/project.ts";
import type { StackFiles } from "./stack-files.ts";

/** The folder of a stack that has never been deployed from one. */
const virtualFolder = "/<editor>";

/** A project that has nothing but the draft and what its stack has recorded. `opened` is the draft's base. */
export function draftProject(draft: StackDraftJson, opened: StackFiles): Project {
  const { name: stack } = draft;
  const current = opened.values;
  const before = current && withCopiesInStore(current);
  const base = withStoredValues(stack, before?.Inputs ?? noInputs, before ?? noInputs);
  const folder = base.Folder || virtualFolder;
  const { ".env": attachedDotenv = "", ...otherFiles } = draft.files;
  const dotenv = importOf(Buffer.from(attachedDotenv, "base64"), ".env", base);
  const typed = importOf(Buffer.from(draft.variables), "Variables", base);
  const imported = before && dotenv ? applyCommand(before, dotenv, base.Files) : before;
  const values = imported && typed ? withTyped(imported, typed, base) : imported;
  const entered = { ...dotenv?.file.Values, ...typed?.file.Values };
  const { Shell } = finalizeInputs(stack, base, Object.keys(entered));
  // A redacted value is its placeholder, which `keepDeployed` keeps out of the release.
  const shell = new Map([
    ...Object.entries(Shell).map(([name, value]) => [name, String(value)] as const),
    ["COMPOSE_PROJECT_NAME", stack],
  ]);

  const openedFiles = opened.files.map((file) => ({ ...file, Path: resolve(folder, file.Path) }));
  const texts = new Map(draft.sources.map(({ path, text }) => [resolve(folder, path), text]));
  const sources = openedFiles.flatMap(({ Kind, Path, Text }) =>
    Kind === "compose" ? { file: Path, text: texts.get(Path) ?? Text } : [],
  );
  const attached = attachmentReader(otherFiles, folder);
  const recordedFiles = filesOfObjects(stack, base);
  const envFiles = [{ file: join(folder, ".env"), text: "" }];
  const checkout: Checkout = {
    sources,
    folder,
    envFiles,
    lacksDotenv: true,
    folderInRepository: base.FolderInRepository,
    owner: consoleOwner,
    shell: (name) => shell.get(name),
    // As in `replay`, a file's path stands in for content that is not recorded.
    readBytes: (path) =>
      attached(path) ?? (recordedFiles.has(path) ? Buffer.from(path) : undefined),
    readText(path, isEnvFile) {
      if (!isEnvFile && texts.has(path)) return texts.get(path);
      const bytes = attached(path);
      return bytes && decodeText(bytes, path);
    },
    isTracked: () => undefined,
  };
  const complete = (reading: LoadedCheckout): LoadedCheckout => {
    const { inputs, store, context } = reading;
    const model = keepDeployed(reading.model, {
      stack,
      model: hasComposeFiles(base) ? replay(base, context).model : undefined,
      isDeployed: (kind, name) =>
        opened.release?.[kind === "secrets" ? "Secrets" : "Configs"].some(
          ({ Name }) => Name === name,
        ) ?? false,
      hasFolder: folder !== virtualFolder,
    });
    const Files = withUneditedTexts(inputs.Files, hasComposeFiles(base) ? base.Files : openedFiles);
    // The shell is that of the last deploy, so it is no new source of variables.
    const Sources = (store.after.Sources ?? []).filter(
      (source) => source.Checkout !== consoleOwner || source.Path !== shellPath,
    );
    const after = { ...store.after, Sources };
    return { ...reading, model, inputs: { ...inputs, Files }, store: { ...store, after } };
  };
  return {
    stack,
    sources,
    folder,
    envFiles,
    setting: checkout.shell,
    isNamedByFolder: false,
    chosenBy: { projectName: stack },
    draft: {
      checkout,
      disk: diskOf(attached),
      variables: { current, values, lines: enteredLines(entered) },
      profiles: base.Profiles,
      keepsAnyFile: !hasComposeFiles(base),
      complete,
    },
  };
}

// They go into the env file with the highest precedence, as `skep env import` of that file would put them.
function importOf(bytes: Buffer, name: string, { Files }: InputsJson) {
  if (String(bytes).trim() === "") return undefined;
  const { text } = checkEnvFile(bytes, name);
  const path = dotenvsOf(Files).at(-1)?.Path ?? ".env";
  return { kind: "import", file: importedFile("dotenv", path, text) } as const;
}

// A typed value must take effect, but as a line of that file it would not if
// a service's env file or `skep env set` defines the variable.
function withTyped(
  before: StackValuesJson,
  entered: Extract<EnvCommand, { kind: "import" }>,
  { Files }: InputsJson,
): StackValuesJson {
  const others = [...Files.filter(isEnvFile), ...before.Imports.Files].filter(
    (file) => !isDotenvFile(file),
  );
  const defined = new Set([
    ...Object.keys(before.Stored),
    ...others.flatMap(({ Text }) => [...linesIn(Text).keys()]),
  ]);
  const overriding = Object.entries(entered.file.Values).filter(([name]) => defined.has(name));
  const imported = applyCommand(before, entered, Files);
  return applyCommand(imported, { kind: "set", values: Object.fromEntries(overriding) }, Files);
}

function enteredLines(values: StackValuesJson["Stored"]): string[] {
  const names = Object.keys(values).join(", ");
  return names === "" ? [] : [`The values of ${names} are stored if the deploy succeeds`];
}

// The paths from which the recorded files fill secrets and configs.
function filesOfObjects(stack: string, base: InputsJson): Set<string | undefined> {
  if (!hasComposeFiles(base)) return new Set();
  const { secrets, configs } = replay(base, { ...noContext, stack, profiles: ["*"] }).model;
  return new Set([...Object.values(secrets), ...Object.values(configs)].map(({ file }) => file));
}

// Browsers expose only a file's base name, so attachments are looked up by that.
function attachmentReader(files: StackDraftJson["files"], folder: string): Checkout["readBytes"] {
  const contents = new Map(Object.entries(files));
  const paths = new Map<string, string>();
  return (path) => {
    const name = basename(path);
    const content = contents.get(name);
    if (content === undefined) return undefined;
    const [first, second] = [paths.get(name) ?? path, path].map((each) =>
      projectRelativePath(folder, each),
    );
    if (first !== second)
      throw invalidArgument(`${first} and ${second} have the same file name; rename one of them`);
    paths.set(name, path);
    return Buffer.from(content, "base64");
  };
}

// Browsers do not expose file modes, so a file is executable if it starts with a shebang.
function diskOf(readBytes: Checkout["readBytes"]): Disk {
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
