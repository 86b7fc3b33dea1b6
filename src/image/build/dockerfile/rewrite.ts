import { posix } from "node:path";
import { must } from "../../../base/assert.ts";
import { argumentKeyPattern, withArgumentKey } from "./argument-keys.ts";
import { instructionText } from "./instructions.ts";
import { type BuildPlan, type Source, type Stage, type Step, sourceFlag } from "./plan-stages.ts";

/** Buildah deletes the target of a mount after the step, so it gets one below this folder. runc gets the real one. */
export const mountPrefix = "/.skep-mount";

export interface Rewriting {
  readonly escapeCharacter: string;
  /** The id of each image that the plan names. */
  readonly imageIds: ReadonlyMap<Source, string>;
  /** The working directory of each of these images. */
  readonly workingDirs: ReadonlyMap<Source, string>;
  /** For steps that mount files: a digest that changes with these files. */
  readonly mountDigests: ReadonlyMap<Step, string>;
  /** For steps that may use build arguments: a key that changes with them. */
  readonly argumentKeys: ReadonlyMap<Step, string>;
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
    .replaceAll(`${mountPrefix}/`, "")
    .replace(/ --mount=type=secret,id=context-[0-9a-f]{64}/, "")
    .replace(argumentKeyPattern, "");
}

function rewriteStep(
  step: Step,
  stage: Stage,
  workingDir: string,
  { imageIds, mountDigests, argumentKeys }: Rewriting,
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
    .map((flag) => withMountDefaults(flag, workingDir));
  // Buildah 1.28 takes a step from its cache although mounted files have changed. A secret that does not exist mounts
  // nothing, but its id is a part of the cache key.
  const digest = mountDigests.get(step);
  if (digest !== undefined) flags.push(`--mount=type=secret,id=context-${digest}`);
  // Buildah 1.28 takes `ENV A=$B` from its cache although the argument B has changed.
  const key = argumentKeys.get(step);
  const operands = key === undefined ? step.operands : withArgumentKey(step.operands, key);
  return instructionText({ ...step, flags, operands });
}

// Buildah 1.28 needs the type as the first option, and an absolute target.
function withMountDefaults(flag: string, workingDir: string): string {
  if (!flag.startsWith("--mount=")) return flag;
  const options = flag
    .replace(
      /(?<=[=,](?:target|dst|destination)=)[^,]+/,
      (path) => `${mountPrefix}/${absolutePath(workingDir, path)}`,
    )
    .slice("--mount=".length)
    .split(",");
  const type = options.find((option) => option.startsWith("type=")) ?? "type=bind";
  return `--mount=${[type, ...options.filter((option) => option !== type)].join(",")}`;
}

// Buildah replaces variables later. A path that begins with one is taken to be absolute.
function absolutePath(workingDir: string, path: string): string {
  return /^["']?[/$]/.test(path) ? path : posix.join(workingDir, path);
}
