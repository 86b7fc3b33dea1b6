import { ClusterError } from "../../../../base/errors.ts";
import { compareManifests } from "../manifest/compare-manifests.ts";
import { manifestOf } from "../manifest/manifest-thread.ts";
import type { IncomingCopy } from "./incoming-copy.ts";
import { type RemoteSenderDeps, remoteManifest, sourceOf } from "./remote-sender.ts";

/** Compares the metadata of the finished copy with the source's. Throws DATA_LOSS if they differ. */
export async function verifyMove(
  { command, receive, folder, workFolder, signal }: IncomingCopy,
  deps: RemoteSenderDeps,
): Promise<void> {
  const difference = await compareManifests({
    original: remoteManifest(sourceOf(command, receive), deps, signal),
    copy: manifestOf(folder, signal),
    workFolder,
    signal,
  });
  if (difference !== undefined)
    throw new ClusterError("DATA_LOSS", `the copy differs from the source: ${difference}`);
}
