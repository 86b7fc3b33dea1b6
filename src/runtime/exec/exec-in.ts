import { readFile, realpath } from "node:fs/promises";
import { dirname } from "node:path";
import type { Container } from "../container/container.ts";
import { type MakerDeps, resolveUser } from "../container/make-container.ts";
import type { ExecSpec } from "../container-spec.ts";
import type { OciSpec } from "../oci/oci-types.ts";
import { type ExecSession, launchExec } from "./exec.ts";
import { buildExecProcess } from "./exec-process.ts";

/** Runs a command in a running container, with the settings of its first process where `exec` has none. */
export async function execIn(
  { folders, spec }: Container,
  execId: string,
  exec: ExecSpec,
  deps: MakerDeps,
): Promise<ExecSession> {
  // The command inherits secret variables, so its file must lie where the configuration does.
  const configPath = await realpath(folders.config);
  const config = JSON.parse(await readFile(configPath, "utf8")) as OciSpec;
  const user = exec.user === "" ? undefined : resolveUser(folders.rootfs, exec.user, []);
  return await launchExec({
    runcPath: deps.runcPath,
    runcRoot: deps.layout.runcRoot,
    containerId: spec.id,
    execId,
    folder: dirname(configPath),
    process: await deps.apparmor.confineExec(
      buildExecProcess(config.process, exec, user, deps.host),
    ),
    openStdin: exec.openStdin,
    isProbe: exec.isProbe === true,
    clock: deps.clock,
  });
}
