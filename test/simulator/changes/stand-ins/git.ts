import { basename } from "node:path";
import type * as commits from "../../../../src/operations/project/git-commit.ts";
import type * as files from "../../../../src/project/checkout/git-ignored.ts";
import { privateFiles } from "../../../support/changes/project.ts";

/** The number of the commit in each checkout, by its folder. There is one branch. */
export const heads = new Map<string, number>();

const isPrivate = (path: string) => privateFiles.includes(basename(path)) || path.endsWith(".key");
const hashOf = (number: number | undefined) => String(number).padStart(8, "0").repeat(5);
const hashIn = (folder: string) => hashOf(heads.get(folder));

export const loadGitIgnored: typeof files.loadGitIgnored = () => isPrivate;
export const gitWouldIgnore: typeof files.gitWouldIgnore = (_, paths) =>
  new Set(paths.filter(isPrivate));
export const findGitRoot: typeof files.findGitRoot = (folder) => folder;
export const isNeverInGit: typeof files.isNeverInGit = (_, path) => isPrivate(path);
export const gitTracks: typeof files.gitTracks = (_, path) => !isPrivate(path);
export const gitCommitOf: typeof commits.gitCommitOf = async (folder) => hashIn(folder);

export const checkoutDigest: typeof commits.checkoutDigest = gitCommitOf;

export const identifyProjectFolder: typeof commits.identifyProjectFolder = async (Folder) => ({
  Folder,
  RepositoryMarks: ["root:0"],
  FolderInRepository: "",
});

export const lineageOf: typeof commits.lineageOf = async (folder, running) => ({
  time: 1 + (heads.get(folder) ?? 0),
  ancestors: Array.from({ length: heads.get(folder) ?? 0 }, (_, at) =>
    hashOf(at).slice(0, 12),
  ).reverse(),
  position: running <= hashIn(folder) ? "ahead" : "diverged",
});
