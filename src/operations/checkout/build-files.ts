import { createHash } from "node:crypto";
import { existsSync, lstatSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { entryLine } from "../../api/syntax/project-files/archive.ts";
import { buildFilesName } from "../../api/syntax/project-files/path-names.ts";
import type { EntryJson } from "../../api/wire/build-session.ts";
import { ignoring } from "../../client/routes/api-error.ts";
import { isSender, normalizedGitMode } from "../../project/checkout/checkout.ts";
import {
  isDeletedBySender,
  missingPrivateEntries,
  parentsOf,
} from "../../project/checkout/merge-entries.ts";
import { isBelow, projectRelativePath } from "../../project/schema/project-paths.ts";
import type { StackModel } from "../../project/schema/stack-model.ts";
import { abbreviateNames } from "../../project/undo-checks/finding.ts";
import { buildEntryFindings } from "../../project/undo-checks/private-files.ts";
import type { OperationSession } from "../session.ts";
import type { CheckoutDeploy } from "./open-checkout.ts";
import {
  deletedFilesText,
  fetchStoredFiles,
  retainedFilesMessage,
  type StoredFile,
} from "./stored-files.ts";

/**
 * The archive must fit into a secret. If an ignored file or folder would exceed this limit, only its name is stored.
 */
const archiveBytesMax = 300 * 1024;
const entryOverheadBytes = 400;
const nameOnlyEntriesMax = 100;
const emptyFolder = {
  type: "folder",
  mode: 0o755,
  size: 0,
  content: "",
  data: Buffer.alloc(0),
} as const;
/** The `content` marker of a name-only entry. */
const tooLarge = "too large";

/**
 * The git-ignored files that a stack's builds read. They are archived in one secret, by repository path, so that the
 * cluster can supply them to checkouts that lack them.
 */
export class BuildFiles {
  readonly checkoutDeploy: CheckoutDeploy;
  /** Messages about these files, which the deploy prints after its builds. */
  readonly messages = new Set<string>();
  /** Stored files that this checkout lacks and the cluster supplies, by absolute path. */
  readonly supplied: ReadonlyMap<string, StoredFile>;
  readonly #stack: string;
  readonly #originalArchive: Buffer;
  readonly #files: Map<string, StoredFile>;
  /** Files that this checkout lacks and the cluster cannot supply. */
  readonly #missing: readonly string[];

  /** Loads the archive from the cluster, if the deployed release has one. */
  static async open(
    session: OperationSession,
    stack: string,
    checkoutDeploy: CheckoutDeploy,
  ): Promise<BuildFiles> {
    const currentRelease = checkoutDeploy.releases.find(({ State }) => State === "deployed");
    const ID = currentRelease?.Secrets.find(({ Name }) => Name === buildFilesName(stack))?.ID;
    const stored = ID
      ? await fetchStoredFiles(session, stack, { ID }).catch(ignoring(404))
      : undefined;
    // The first entry is the archive's root folder.
    const files = [...(stored?.values() ?? [])].slice(1);
    return new BuildFiles(stack, checkoutDeploy, files);
  }

  constructor(stack: string, checkoutDeploy: CheckoutDeploy, stored: readonly StoredFile[]) {
    const { checkout } = checkoutDeploy;
    const absolute = (path: string) => join(checkout.repoRoot, path);
    const exists = (path: string) =>
      existsSync(absolute(path)) && !checkoutDeploy.isWithheld(absolute(path));
    this.checkoutDeploy = checkoutDeploy;
    this.#stack = stack;
    this.#originalArchive = archiveOf(stored);
    // Decide which stored files stay in the archive. The user drops files with --drop-file.
    const notDropped = stored.filter(({ path }) => !checkout.isDropped(absolute(path)));
    const localEntries = [...new Set(notDropped.flatMap(({ path }) => [path, ...parentsOf(path)]))]
      .filter((path) => exists(path))
      .map((path) => ({
        path,
        type: lstatSync(absolute(path)).isDirectory() ? ("folder" as const) : ("file" as const),
        ...(checkout.isIgnored(absolute(path)) && { isLocal: true as const }),
      }));
    const absent = new Set(
      missingPrivateEntries(checkout, checkout.repoRoot, localEntries, notDropped).map(
        ({ path }) => path,
      ),
    );
    const isPrivate = (path: string) => !checkout.hasGit || checkout.isIgnored(absolute(path));
    const retained = notDropped.filter(
      ({ path }) => absent.has(path) || (isPrivate(path) && exists(path)),
    );
    this.#files = new Map(retained.map((file) => [file.path, file]));
    const deleted = notDropped
      .filter((file) => !absent.has(file.path))
      .filter((file) => isDeletedBySender(checkout, checkout.repoRoot, file))
      // A name-only entry is stored as a folder, whatever it stands for.
      .map((file) => (file.content === tooLarge ? { ...file, type: "file" as const } : file));
    const deletedText = deletedFilesText(checkout, checkout.repoRoot, deleted);
    if (deletedText) this.messages.add(`builds no longer get ${deletedText}`);
    // Supply only files that git would ignore here. A deployer can write the secret, and must not be able to inject
    // other files into an administrator's build.
    const checkIgnorePath = ({ path, type }: StoredFile) =>
      absolute(path) + (type === "folder" ? "/" : "");
    const candidates = retained.filter(
      ({ path, content }) => absent.has(path) && content !== tooLarge,
    );
    const ignored = checkout.wouldIgnore(candidates.map(checkIgnorePath));
    const supplied = candidates.filter(
      (file) => !checkout.hasGit || ignored.has(checkIgnorePath(file)),
    );
    const parents = supplied.flatMap(({ path }) => parentsOf(path)).filter((path) => !exists(path));
    const all = [...parents.map((path) => ({ ...emptyFolder, path })), ...supplied];
    this.supplied = new Map(all.map((file) => [absolute(file.path), file]));
    this.#missing = [...absent].map(absolute).filter((path) => !this.supplied.has(path));
  }

  /** The mode that a local file or folder should have in the build context. */
  modeOf(path: string, mode: number, isFolder: boolean): number {
    const { checkout } = this.checkoutDeploy;
    const stored =
      this.#files.size > 0 ? this.#files.get(relative(checkout.repoRoot, path)) : undefined;
    // A file that another checkout uploaded keeps the mode that it had there.
    if (stored?.type === "file" && !isSender(checkout, stored.sender ?? "")) return stored.mode;
    // Undo the effect of the local umask, except on ignored files, which git did not create.
    const normalized = normalizedGitMode(mode, checkout.umasks) ?? mode;
    if (normalized === mode) return mode;
    const isIgnoredFile = !isFolder && checkout.isIgnored(path);
    return isIgnoredFile ? mode : normalized;
  }

  /**
   * Archives the git-ignored entries that a build read from a folder. Returns a message if the cluster supplied any
   * entries.
   */
  recordReads(directory: string, entries: Iterable<EntryJson>): string | undefined {
    const { checkout } = this.checkoutDeploy;
    const { repoRoot, isIgnored } = checkout;
    const supplied: StoredFile[] = [];
    const ignored: EntryJson[] = [];
    for (const [name, ...rest] of entries) {
      const absolutePath = join(directory, name);
      const suppliedFile = this.supplied.get(absolutePath);
      if (suppliedFile) supplied.push(suppliedFile);
      else if (isIgnored(absolutePath)) ignored.push([relative(repoRoot, absolutePath), ...rest]);
    }
    const topmostIgnoredPath = ([path]: EntryJson) =>
      parentsOf(path).findLast((parent) => isIgnored(join(repoRoot, parent))) ?? path;
    const groups = Map.groupBy(ignored, topmostIgnoredPath);
    const bytesOf = (group: readonly EntryJson[]) =>
      group.reduce((sum, [path, , , size]) => sum + size + path.length + entryOverheadBytes, 0);
    const smallestFirst = [...groups].sort(([, a], [, b]) => bytesOf(a) - bytesOf(b));
    for (const [root, group] of smallestFirst) this.#store(root, group, bytesOf(group));
    return retainedFilesMessage(checkout, repoRoot, supplied);
  }

  /** Adds a finding if a new image is built without ignored files that an earlier build had. */
  checkMissingFiles(image: string, directory: string): void {
    const { checkout, findings } = this.checkoutDeploy;
    const paths = this.#missing.filter((path) => isBelow(path, directory));
    if (paths.length === 0) return;
    const shown = abbreviateNames(paths.map((path) => projectRelativePath(checkout.folder, path)));
    const text = `builds ${image} without ${shown}, which another checkout had and the cluster cannot supply; if the image needs none of it, name it with --drop-file and in .dockerignore`;
    findings.push({ kind: "private-file", text });
  }

  /** Adds the secret to the model if the archive has changed. Otherwise the leader carries the existing secret over. */
  addTo(model: StackModel): StackModel {
    const [name, data] = [buildFilesName(this.#stack), archiveOf([...this.#files.values()])];
    if (data.equals(this.#originalArchive)) return model;
    return { ...model, secrets: { ...model.secrets, [name]: { name, data } } };
  }

  /** Archives the entries of the ignored file or folder `root`, or only its name if they do not fit. */
  #store(root: string, group: readonly EntryJson[], bytes: number): void {
    const { checkout, findings, sentFiles } = this.checkoutDeploy;
    const origin = { isLocal: true, sender: checkout.name } as const;
    const paths = new Set(group.map(([path]) => path));
    const others = [...this.#files.values()].filter(({ path }) => !paths.has(path));
    const otherBytes = others.reduce(
      (sum, { size, path }) => sum + size + path.length + entryOverheadBytes,
      0,
    );
    sentFiles?.add(join(checkout.repoRoot, root));
    if (otherBytes + bytes > archiveBytesMax) {
      if (this.#files.get(root)?.content === tooLarge) return;
      for (const path of paths) this.#files.delete(path);
      if (others.filter(({ content }) => content === tooLarge).length < nameOnlyEntriesMax)
        this.#files.set(root, { ...emptyFolder, ...origin, path: root, content: tooLarge });
      return;
    }
    const stored = [...this.#files.values()];
    const sent: StoredFile[] = [];
    for (const entry of group) {
      const file = { ...readStoredFile(checkout.repoRoot, entry), ...origin };
      sentFiles?.add(join(checkout.repoRoot, file.path));
      const previous = this.#files.get(file.path);
      if (previous?.content === file.content && previous.mode === file.mode) continue;
      sent.push(file);
      this.#files.set(file.path, file);
    }
    findings.push(...buildEntryFindings(this.checkoutDeploy, sent, stored));
  }
}

function readStoredFile(repoRoot: string, [path, type, mode, , , target]: EntryJson): StoredFile {
  if (type === "directory") return { ...emptyFolder, path, mode };
  if (type === "symlink") return { ...emptyFolder, path, mode, type: "link", content: target };
  const data = readFileSync(join(repoRoot, path));
  return {
    path,
    type,
    mode,
    data,
    size: data.length,
    content: createHash("sha256").update(data).digest("hex"),
  };
}

function archiveOf(files: readonly StoredFile[]): Buffer {
  const all = [
    { ...emptyFolder, path: "" },
    ...files.toSorted((a, b) => (a.path < b.path ? -1 : 1)),
  ];
  return Buffer.concat(all.flatMap((file) => [entryLine(file), file.data]));
}
