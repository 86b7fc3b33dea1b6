import { closeSync, fstatSync, readFileSync } from "node:fs";
import { openInRoot } from "../../../base/kernel/open-in-root.ts";
import type { DockerFile } from "../../../gen/skep/DockerFile.ts";
import type { DockerSecretUse } from "../../../gen/skep/DockerSecretUse.ts";
import type { DockerContainer, DockerEngine } from "./docker-engine.ts";
import { swarmServiceLabel } from "./project.ts";

/** Above Docker's own size limit for secrets. */
const secretBytesMax = 1024 * 1024;

/**
 * Reads secrets from their mounts in running containers, since Docker's API never returns secret data. No process is
 * run in the container. Unreadable secrets are skipped.
 */
export async function readSecrets(
  uses: readonly DockerSecretUse[],
  containers: readonly DockerContainer[],
  docker: DockerEngine,
): Promise<DockerFile[]> {
  const files: DockerFile[] = [];
  for (const { name, service, path } of uses) {
    const container = containers.find(
      ({ State, Labels }) => State === "running" && Labels?.[swarmServiceLabel] === service,
    );
    if (container === undefined) continue;
    const data = await docker
      .json<{ State: { Pid: number } }>(`/containers/${container.Id}/json`)
      .then(({ State }) => readContainerFile(State.Pid, path))
      .catch(() => undefined);
    if (data !== undefined) files.push({ name, data, labels: {}, templateDriver: "" });
  }
  return files;
}

function readContainerFile(pid: number, path: string): Buffer | undefined {
  const fd = openInRoot(`/proc/${pid}/root`, path);
  if (fd === undefined) return undefined;
  try {
    const file = fstatSync(fd);
    return file.isFile() && file.size <= secretBytesMax ? readFileSync(fd) : undefined;
  } finally {
    closeSync(fd);
  }
}
