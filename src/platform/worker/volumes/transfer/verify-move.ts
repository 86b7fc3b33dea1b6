import { ClusterError } from "../../../../base/errors.ts";
import type { Logger } from "../../../../base/log.ts";
import type { ChannelPool } from "../../../../rpc/channel-pool.ts";
import { compareManifests } from "../manifest/compare-manifests.ts";
import { manifestOf } from "../manifest/manifest-thread.ts";
import type { IncomingCopy } from "./incoming-copy.ts";
import {
  describeRemote,
  type RemoteSenderDeps,
  remoteManifest,
  sourceOf,
} from "./remote-sender.ts";

export interface VerifyMoveDeps extends RemoteSenderDeps {
  readonly peers: Pick<ChannelPool, "unary" | "serverStream" | "upload">;
  readonly log: Logger;
}

/** Compares the metadata of the finished copy with the source's. Throws DATA_LOSS if they differ. */
export async function verifyMove(
  { command, receive, folder, workFolder, signal }: IncomingCopy,
  deps: VerifyMoveDeps,
): Promise<void> {
  const source = sourceOf(command, receive);
  const { hasManifest } = await describeRemote(source, deps.peers, signal);
  if (!hasManifest) {
    deps.log.warn(
      { volume: command.name },
      "a move is not verified, because its source is too old",
    );
    return;
  }
  const difference = await compareManifests({
    original: remoteManifest(source, deps, signal),
    copy: manifestOf(folder, signal),
    workFolder,
    signal,
  });
  if (difference !== undefined)
    throw new ClusterError("DATA_LOSS", `the copy differs from the source: ${difference}`);
}
