import { posix } from "node:path";
import { must } from "../../../base/assert.ts";
import { argumentKeyPattern, withArgumentKey } from "./argument-keys.ts";
import { copiedPaths } from "./context-paths.ts";
import { instructionText } from "./instructions.ts";
import { variableSuffix } from "./mounts.ts";
import { type BuildPlan, type Source, type Stage, type Step, sourceFlag } from "./plan-stages.ts";

/** Buildah deletes the target of a mount after the step, so it gets one below this folder. runc gets the real one. */
export const mountPrefix = "/.skep-mount";
/** The same for a writable bind mount, of which the step gets a copy. */
export const copiedMountPrefix = "/.skep-copy";
/** The name under which buildah gets the context a second time. From such a context, it copies setuid and setgid. */
export const ownContext = "skep-context";

export interface Rewriting {
  readonly escapeCharacter: string;
  /** The id of each image that the plan names. */
  readonly imageIds: ReadonlyMap<Source, string>;
  /** The working directory of each of these images. */
  readonly workingDirs: ReadonlyMap<Source, string>;
  /** For RUN: a digest of what the step reads and buildah does not compare. */
  readonly inputDigests: ReadonlyMap<Step, string>;
  /** For steps that may use build arguments: a key that changes with them. */
  readonly argumentKeys: ReadonlyMap<Step, string>;
  /** Whether anything in the context has the bit setuid or setgid. */
  readonly hasSetId: boolean;
}

/**
 * Pure: the Dockerfile that buildah gets. It has only the needed stages and names images by id, so that buildah never
 * asks a registry, and a tag that moves does not affect a running build.
 */
export function rewriteDockerfile(plan: BuildPlan, rewriting: Rewriting): string {
  const lines = [`# escape=${rewriting.escapeCharacter}`, ...plan.globals.map(instructionText)];
  const stageDirs = new Map<string, string>();
  for (const stage of plan.stages) {
    const [base] = stage.steps[0]?.sources.values() ?? [];
    let workingDir = (base && (rewriting.workingDirs.get(base) ?? stageDirs.get(base.name))) || "/";
    for (const step of stage.steps) {
      if (step.keyword === "WORKDIR") workingDir = absolutePath(workingDir, step.operands);
      lines.push([rewriteStep(step, stage, workingDir, rewriting), ...step.heredocs].join("\n"));
    }
    stageDirs.set(stage.name, workingDir);
  }
  return `${lines.join("\n")}\n`;
}

/** Pure: removes from a text of buildah what `rewriteDockerfile` has added to mounts and operands. */
export function asWritten(text: string): string {
  return text
    .replace(/(?<=\/bin\/sh -c |RUN )(?:--mount=(?:"[^"]*"|\S)+ )+/, "")
    .replaceAll(`${mountPrefix}/`, "")
    .replace(variableSuffix, "")
    .replace(argumentKeyPattern, "");
}

function rewriteStep(
  step: Step,
  stage: Stage,
  workingDir: string,
  { imageIds, inputDigests, argumentKeys, hasSetId }: Rewriting,
): string {
  if (step.isAdded) return instructionText(step);
  const resolve = (written: string): string => {
    const source = must(step.sources.get(written), "the source of a step");
    return imageIds.get(source) ?? source.name;
  };
  if (step.keyword === "FROM") {
    const [base = ""] = step.sources.keys();
    return `FROM ${resolve(base)} AS ${stage.name}`;
  }
  const flags = step.flags
    // --link is a hint for BuildKit's cache, which Debian's versions of buildah refuse.
    .filter((flag) => !/^--link(=|$)/.test(flag))
    .map((flag) =>
      flag.replace(sourceFlag, (_, head: string, name: string) => head + resolve(name)),
    )
    .map((flag) => withPrefixedTarget(flag, workingDir));
  if (
    hasSetId &&
    step.keyword === "COPY" &&
    step.heredocs.length === 0 &&
    copiedPaths(step).length > 0
  ) {
    flags.push(`--from=${ownContext}`);
    // With --from, the files would keep their owners.
    if (!flags.some((flag) => flag.startsWith("--chown="))) flags.push("--chown=0:0");
  }
  // A secret that does not exist mounts nothing, but its id is a part of the cache key.
  const digest = inputDigests.get(step);
  if (digest !== undefined) flags.push(`--mount=type=secret,id=context-${digest}`);
  // Buildah 1.28 takes `ENV A=$B` from its cache although the argument B has changed.
  const key = argumentKeys.get(step);
  const operands = key === undefined ? step.operands : withArgumentKey(step.operands, key);
  return instructionText({ ...step, flags, operands });
}

// Buildah 1.28 needs an absolute target.
function withPrefixedTarget(flag: string, workingDir: string): string {
  if (!flag.startsWith("--mount=")) return flag;
  const prefix = /^--mount=type=bind,.*,rw$/.test(flag) ? copiedMountPrefix : mountPrefix;
  return flag.replace(
    /(?<=,target=)[^,]+/,
    (path) => `${prefix}/${absolutePath(workingDir, path)}`,
  );
}

// Buildah replaces variables later. A path that begins with one is taken to be absolute.
function absolutePath(workingDir: string, path: string): string {
  return /^["']?[/$]/.test(path) ? path : posix.join(workingDir, path);
}
