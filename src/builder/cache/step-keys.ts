import type { BuildRequest } from "../../model/images/build-request.ts";
import type { CopyAction, MkdirAction, Root, RunAction } from "../dockerfile/plan.ts";
import { digestOf } from "./tree.ts";

/** An action that may change files. */
export type FileAction = RunAction | CopyAction | MkdirAction;

/** Files outside its own stage that a step reads. `path` is undefined for the sources of COPY and ADD. */
export interface Read {
  readonly from: Root;
  readonly path?: string;
}

/** Pure: what an action reads, in a fixed order. */
export function readsOf(action: FileAction): Read[] {
  if (action.kind === "mkdir") return [];
  if (action.kind === "copy")
    return action.sources.some(({ kind }) => kind === "path") ? [{ from: action.from }] : [];
  return action.mounts.flatMap((mount) => {
    const read = mount.type === "bind" ? mount : mount.type === "cache" ? mount.seed : undefined;
    return read === undefined ? [] : [{ from: read.from, path: read.source }];
  });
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
  request: Pick<BuildRequest, "limitedTo" | "networkMode" | "extraHosts">,
): string {
  const text = JSON.stringify(action, (key, value: unknown) =>
    key === "from" || key === "proxyEnv" ? undefined : value,
  );
  const mode = request.networkMode === "default" ? "" : request.networkMode;
  const network = action.kind === "run" ? [mode, request.extraHosts] : [];
  return digestOf(request.limitedTo ?? "", isLinked(action) ? "" : parentId, text, inputs, network);
}
