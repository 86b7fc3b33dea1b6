import { readFile } from "node:fs/promises";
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
  const config = JSON.parse(await readFile(folders.config, "utf8")) as OciSpec;
  const user = exec.user === "" ? undefined : resolveUser(folders.rootfs, exec.user, []);
  return await launchExec({
    runcPath: deps.runcPath,
    runcRoot: deps.layout.runcRoot,
    containerId: spec.id,
    execId,
    folder: folders.bundle,
    process: await deps.apparmor.confineExec(
      buildExecProcess(config.process, exec, user, deps.host),
    ),
    openStdin: exec.openStdin,
    clock: deps.clock,
  });
}
