import { stat } from "node:fs/promises";
import { normalize } from "node:path";
import { runCommand } from "../../base/command.ts";
import { ClusterError } from "../../base/errors.ts";
import { mountOf, readMountTable } from "../../base/kernel/mount-table.ts";
import { pathAnswers, realPaths, type Waiter } from "../../base/user-paths/path-answers.ts";
import type { PlannedBind } from "./plan-mounts.ts";

const dockerSockets = ["/var/run/docker.sock", "/run/docker.sock"];

export function isDockerSocket(source: string): boolean {
  return dockerSockets.includes(normalize(source));
}

/** The path to mount for this source. Stack files name Docker's socket; on a host without one they get the API's. */
export async function bindSourceOf(source: string, apiSocket: string | undefined): Promise<string> {
  if (apiSocket === undefined || !isDockerSocket(source)) return source;
  const file = await stat(source).catch(() => undefined);
  return file?.isSocket() ? source : apiSocket;
}

/**
 * Checks the source of a bind mount on the host, and creates it if the mount requests that. Throws INVALID_ARGUMENT
 * when the source does not exist, or when its file system is not mounted with the propagation that the mount needs.
 */
export async function checkBindSource(
  { source, options, createSource }: PlannedBind,
  waiter?: Waiter,
): Promise<void> {
  if (!(await pathAnswers(source, waiter))) {
    if (!createSource) {
      throw new ClusterError(
        "INVALID_ARGUMENT",
        `invalid mount config for type "bind": bind source path does not exist: ${source}`,
      );
    }
    await runCommand("sh", ["-c", 'umask 022 && exec mkdir -p -- "$0"', source]);
  }
  const propagation = options.find((option) => /^r?(shared|slave)$/.test(option));
  if (propagation === undefined) return;
  const [realSource = source] = await realPaths([source]);
  const parent = mountOf(await readMountTable(), realSource);
  const kinds = propagation.endsWith("shared") ? ["shared"] : ["shared", "master"];
  if (parent?.propagation.some((text) => kinds.includes(text.split(":")[0] ?? "")) === true) return;
  const wanted = propagation.endsWith("shared") ? "a shared" : "a shared or slave";
  throw new ClusterError(
    "INVALID_ARGUMENT",
    `path ${source} is mounted on ${parent?.mountPoint ?? "/"} but it is not ${wanted} mount`,
  );
}
