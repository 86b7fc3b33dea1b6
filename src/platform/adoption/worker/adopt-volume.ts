import { realpath, stat } from "node:fs/promises";
import { basename, join } from "node:path";
import { adoptedLabel, adoptedText } from "../../../api/syntax/adopted-label.ts";
import { folderLabelsIn } from "../../../api/syntax/project-files/marks.ts";
import { stackLabel } from "../../../api/syntax/stack-label.ts";
import { must } from "../../../base/assert.ts";
import { writeFileAtomic } from "../../../base/atomic-file.ts";
import type { Clock } from "../../../base/clock.ts";
import { runCommand } from "../../../base/command.ts";
import { failedPrecondition } from "../../../base/errors.ts";
import { syncFileSystemOf } from "../../../base/kernel/sync-file-system.ts";
import { formatBytes } from "../../../base/size.ts";
import type { AdoptionItem } from "../../../gen/skep/AdoptionItem.ts";
import { ownDataText } from "../../../model/volumes/volume-notes.ts";
import { adoptionPaths, writeAdoptionMark } from "../../../worker/volumes/copies/adoption-mark.ts";
import type { Copy } from "../../../worker/volumes/copies/copy.ts";
import type { Volumes } from "../../../worker/volumes/volumes.ts";
import { runPass } from "../../storage/worker/rsync/pass.ts";
import { folderSender } from "../../storage/worker/rsync/sender.ts";
import type { DockerEngine, DockerVolumeJson } from "./docker-engine.ts";
import {
  containersOf,
  hasLiveWriter,
  isWithin,
  projectKindOf,
  replicaOf,
  writersOf,
} from "./project.ts";

const fileCopyTimeoutMs = 86_400_000;

export interface AdoptVolumeDeps {
  readonly docker: Pick<DockerEngine, "containers">;
  readonly volumes: Volumes;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/**
 * Syncs a Docker volume into this node's volume of the same name. Throws FAILED_PRECONDITION if the destination already
 * has data of its own.
 */
export async function adoptVolume(
  project: string,
  volume: DockerVolumeJson,
  deps: AdoptVolumeDeps,
): Promise<Pick<AdoptionItem, "outcome" | "detail">> {
  const { Name: name, Driver, Labels, Options } = volume;
  const { docker, volumes, clock, signal } = deps;
  const labels = { ...Labels, ...(projectKindOf(project, Labels) && { [stackLabel]: project }) };
  if (Driver !== "local") {
    const detail = `its data stays with the plugin ${Driver}, which the node needs too`;
    return { outcome: "warning", detail };
  }
  if (Options?.["device"] !== undefined) {
    await volumes.ensure(name, { driver: "local", labels, options: Options });
    return { outcome: "copied", detail: "only its options; the data stays on its device" };
  }
  const source = await realpath(volume.Mountpoint);
  if (source.startsWith(`${volumes.copies.root}/`)) {
    throw failedPrecondition("skepd has Docker's data-root; give it its own");
  }
  // These labels are set if the "volume" stands for a bind-mounted folder or file of the project.
  const { folder, isFile } = folderLabelsIn(labels);
  if (isWithin(volumes.copies.root, source)) {
    throw failedPrecondition(
      `${source} contains skepd's data-root; keep it in place with "x-skep-mounts: {${folder}: bind}"`,
    );
  }
  const writers = writersOf(volume, containersOf(project, await docker.containers())).flatMap(
    (writer) => replicaOf(writer) ?? [],
  );
  await volumes.ensure(name, {
    driver: "local",
    labels: { ...labels, ...(writers.length > 0 && { [adoptedLabel]: adoptedText(writers) }) },
  });
  const mark = { project, source, isFinished: false };
  const [{ dataPath }, release] = await volumes.copies.change(name, async () => {
    const copy = must(volumes.copies.activeCopy(name), `the volume ${name}`);
    checkReplaceable(project, copy, volumes.copies.isBusy(copy));
    await writeAdoptionMark(copy.dataPath, mark);
    return [copy, volumes.copies.hold(copy.id, { writes: true })] as const;
  });
  try {
    const { begun: startMarkerPath, work: workFolder } = adoptionPaths(dataPath);
    await writeFileAtomic(startMarkerPath, "");
    const isLive = hasLiveWriter(volume, await docker.containers());
    let changedBytes = 0;
    const onProgress = (_done: number, total: number) => {
      changedBytes = total;
    };
    const from = folderSender(source, clock);
    if (isFile) changedBytes = await copyFile(source, join(dataPath, basename(volume.Mountpoint)));
    else await runPass({ from, to: dataPath, workFolder, isLive, onProgress, signal, clock });
    // Flush even while containers still write: it shortens the final pass, during which the service is down.
    await syncFileSystemOf(dataPath);
    const detail = `${formatBytes(changedBytes)} in new or changed files${folder ? ` of ${folder}` : ""}`;
    if (isLive || hasLiveWriter(volume, await docker.containers())) {
      return { outcome: "unfinished", detail };
    }
    const finished = { ...mark, isFinished: true };
    await volumes.copies.change(name, () => writeAdoptionMark(dataPath, finished));
    return { outcome: "copied", detail };
  } finally {
    release();
  }
}

async function copyFile(from: string, to: string): Promise<number> {
  await runCommand("cp", ["-aT", "--", from, to], { timeoutMs: fileCopyTimeoutMs });
  return (await stat(to)).size;
}

/** A copy may be overwritten if it is empty, or if its data only comes from an earlier `skep adopt`. */
function checkReplaceable(project: string, copy: Copy, isBusy: boolean): void {
  const hasNoOwnData = copy.adoption !== undefined || (copy.isEmpty && !isBusy);
  if (!hasNoOwnData) throw failedPrecondition(ownDataText(copy.name, project));
  if (isBusy || copy.isSealed) {
    throw failedPrecondition("it is being moved or read; try again later");
  }
}
