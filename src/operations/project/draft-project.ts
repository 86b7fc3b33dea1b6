import { join, resolve } from "node:path";
import { isRedacted } from "../../api/syntax/variables/redacted.ts";
import type { InputsJson } from "../../api/wire/variables.ts";
import { decodeText } from "../../base/decode-text.ts";
import { type Disk, emptyScan } from "../../project/folders/disk.ts";
import type { ComposeSource } from "../../project/load/load.ts";
import type { Checkout } from "../../project/variables/read-inputs.ts";
import type { Project } from "./project.ts";

/** Compose files that were edited in memory. */
export interface Draft {
  readonly stack: string;
  /** What the current release has recorded. Absent for a new stack. */
  readonly base?: InputsJson | undefined;
  /** The stack's revision when `base` was read. */
  readonly revision?: string | undefined;
  readonly sources: readonly ComposeSource[];
  /** The files that the user has attached or edited, by absolute path. They override those of `base`. */
  readBytes(path: string): Buffer | undefined;
}

/** The folder of a stack that has none. It is deeply nested, so that paths with ".." are still recognizable as relative. */
export const virtualFolder = "/<editor>".repeat(16);

/** A project that has nothing but the draft and what its stack has recorded. */
export function draftProject({ stack, base, revision, sources, readBytes }: Draft): Project {
  const folder = base?.Folder || virtualFolder;
  const variables = new Map([
    ...Object.entries(base?.Shell ?? {}).flatMap(([name, value]) =>
      isRedacted(value) ? [] : [[name, value] as const],
    ),
    ["COMPOSE_PROJECT_NAME", stack],
    ["COMPOSE_PROFILES", base?.Profiles.join() ?? ""],
  ]);
  const shell = (name: string) => variables.get(name);
  const envFiles = [{ file: join(folder, ".env"), text: "" }];
  const checkout: Checkout = {
    sources,
    folder,
    envFiles,
    lacksDotenv: true,
    folderInRepository: base?.FolderInRepository ?? "",
    owner: "console",
    shell,
    readBytes,
    readText(path) {
      const bytes = readBytes(path);
      if (bytes) return decodeText(bytes, path);
      // The deploy itself falls back on the recorded env files.
      return base?.Files.find(
        ({ Kind, Path }) => Kind === "other" && resolve(folder, Path) === path,
      )?.Text;
    },
    isTracked: () => undefined,
  };
  const draft = { checkout, disk: diskOf(readBytes), revision };
  return {
    stack,
    sources,
    folder,
    envFiles,
    setting: shell,
    isNamedByFolder: false,
    chosenBy: { projectName: stack },
    draft,
  };
}

// Browsers do not expose file modes, so a file is executable if it starts with a shebang.
function diskOf(readBytes: Draft["readBytes"]): Disk {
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
