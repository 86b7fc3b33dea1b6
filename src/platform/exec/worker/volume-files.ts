import { posix } from "node:path";
import { pipeline } from "node:stream/promises";
import { must } from "../../../base/assert.ts";
import { ClusterError, isClusterError } from "../../../base/errors.ts";
import { type FileStep, runInSubprocess } from "../../../base/user-paths/file-step.ts";
import type { VolumeFilesRequest } from "../../../gen/skep/VolumeFilesRequest.ts";
import { readArchive } from "../../../worker/containers/archive-read.ts";
import type { ArchiveThread } from "../../../worker/containers/archive-thread.ts";
import {
  type WriteArchiveOptions,
  writeArchive,
} from "../../../worker/containers/archive-write.ts";
import { type RootedPath, withOpened } from "../../../worker/containers/container-path.ts";
import { claimAdopted } from "../../../worker/volumes/copies/adoption-mark.ts";
import { whileUnsealed } from "../../../worker/volumes/copies/while-unsealed.ts";
import type { Volumes } from "../../../worker/volumes/volumes.ts";
import { isWriteAction } from "../model/task-exec.ts";
import type { Pipes } from "./piped-session.ts";

export interface VolumeFilesDeps {
  readonly volumes: Pick<Volumes, "copies" | "prepare" | "release">;
  readonly thread: ArchiveThread;
}

interface Access {
  readonly root: string;
  readonly path: string;
  readonly action: string;
}

/** Reads or writes files of a volume on this node. It needs no container. `id` is unique for the request. */
export async function serveVolumeFiles(
  { volumes, thread }: VolumeFilesDeps,
  id: string,
  { volume: name, copyId, chosenCopy, action, path }: VolumeFilesRequest,
  { input, output, signal }: Pipes,
): Promise<void> {
  const { copies } = volumes;
  if (isWriteAction(action)) copies.disk.throwIfUnhealthy();
  // Under the volume's lock, check that it still has the data that the caller means, and keep that from being removed.
  const [copy, release] = await copies.change(name, async () => {
    // Only the active copy is ever written.
    const found =
      chosenCopy && !isWriteAction(action)
        ? copies.named(name).find(({ id, state }) => id === copyId && state !== "COPY_INCOMING")
        : copies.activeCopy(name);
    if (found?.id !== copyId) {
      const message = `volume ${name} has just been moved or replaced; run the command again`;
      throw new ClusterError("ABORTED", message);
    }
    // After a write, `skep adopt` must no longer overwrite the volume.
    if (isWriteAction(action)) await claimAdopted(found);
    return [found, copies.hold(copyId)] as const;
  });
  const work = async (): Promise<void> => {
    const root = copy.storage ? await mount(volumes, id, name) : copy.dataPath;
    // External storage such as NFS can hang, so access it from a separate process.
    const chunks = copy.storage
      ? runInSubprocess(volumeFilesStep, { root, path, action }, { signal, input })
      : await access({ root, path, action }, (to, options) => thread.write(to, input, options));
    await pipeline(chunks, output, { end: false, signal });
  };
  try {
    // A volume is sealed for the last stage of a move to another node, which must not miss a write.
    const interrupt = () => void input.destroy(new Error("the volume is sealed"));
    await (isWriteAction(action)
      ? whileUnsealed(copies, [name], { write: work, interrupt })
      : work());
  } catch (cause) {
    if (!isClusterError(cause, "NOT_FOUND")) throw cause;
    throw new ClusterError("NOT_FOUND", `volume ${name} has no ${path}`, { cause });
  } finally {
    release();
    if (copy.storage) await volumes.release(id);
  }
}

/** Accesses a volume on external storage. */
export const volumeFilesStep: FileStep<Access> = {
  name: "volume-files",
  run: (request, input) =>
    access(request, (to, options) => writeArchive({ ...to, mayBlock: true }, input, options)),
};

// Symlinks are resolved with the volume as the root, so they cannot escape it.
async function access(
  { root, path, action }: Access,
  writeInput: (to: RootedPath, options: WriteArchiveOptions) => Promise<void>,
): Promise<Iterable<Uint8Array> | AsyncIterable<Uint8Array>> {
  const rooted = { root, path: posix.resolve("/", path), isReadOnly: false };
  if (action === "read") return readArchive(rooted, path, new AbortController().signal);
  if (action === "stat") {
    const found = await withOpened(rooted, 0, async (_, stat) => stat).catch((error: unknown) => {
      if (!isClusterError(error, "NOT_FOUND")) throw error;
    });
    const json = found ? { IsFolder: found.isDirectory(), Size: found.size } : null;
    return [Buffer.from(JSON.stringify(json))];
  }
  await writeInput(rooted, {
    noOverwriteDirNonDir: true,
    isAtomic: true,
    needsEnd: true,
    inheritsOwners: action === "write",
  });
  return [];
}

async function mount(volumes: Pick<Volumes, "prepare">, id: string, name: string): Promise<string> {
  const volume = { noCopy: true, labels: {}, driver: "", driverOptions: {}, subpath: "" };
  const plain = { readOnly: false, consistency: "", bind: null, tmpfs: null };
  const mounts = [{ ...plain, type: "VOLUME" as const, source: name, target: "/volume", volume }];
  const [spec] = await volumes.prepare({
    containerId: id,
    layerPaths: [],
    imageVolumes: [],
    mounts,
  });
  return must(spec?.type === "bind" ? spec.source : undefined, "the volume's folder");
}
