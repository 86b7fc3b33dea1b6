import type { BuildRequest } from "../../model/images/build-request.ts";
import type { CopyAction, MkdirAction, RunAction } from "../dockerfile/plan.ts";
import { digestOf } from "./tree.ts";

/** An action that may change files. */
export type FileAction = RunAction | CopyAction | MkdirAction;

type Caller = Pick<BuildRequest, "limitedTo" | "deploy"> & Partial<Pick<BuildRequest, "labels">>;

/** Pure: whose cache mounts a build has: those of its stack, of its project of Compose, or of all other builds. */
export function scopeOf({ limitedTo = "", deploy, labels }: Caller): string {
  const project = deploy ? "" : (labels?.["com.docker.compose.project"] ?? "");
  return JSON.stringify({ limitedTo, stack: deploy?.stack ?? "", project });
}

/**
 * Pure: whether the files of COPY or ADD go into an empty layer, whatever lies below it. --chmod and --chown prevent
 * that, since they would also apply to folders of the destination that exist already.
 */
export function isLinked(action: FileAction): boolean {
  return action.kind === "copy" && action.link && action.chmod === "" && action.chown === "";
}

/**
 * Pure: the key of a step in the cache. `inputs` stand for all that it reads, so the names and numbers of stages do not
 * count. A changed key only makes steps run again.
 */
export function stepKey(
  action: FileAction,
  parentId: string,
  inputs: readonly string[],
  request: Caller & Pick<BuildRequest, "networkMode" | "extraHosts">,
): string {
  const text = JSON.stringify(action, (key, value: unknown) =>
    key === "from" || key === "proxyEnv" ? undefined : value,
  );
  const mode = request.networkMode === "default" ? "" : request.networkMode;
  const network = action.kind === "run" ? [mode, request.extraHosts] : [];
  // No input says what such mounts hold. Older results have no scope, so nobody gets those that had any.
  const isScoped =
    action.kind === "run" && action.mounts.some(({ type }) => type !== "bind" && type !== "tmpfs");
  const scope = isScoped ? [scopeOf(request)] : [];
  return digestOf(
    request.limitedTo ?? "",
    isLinked(action) ? "" : parentId,
    text,
    inputs,
    network,
    ...scope,
  );
}
