import { goArchitecture } from "../../../base/architectures.ts";
import { withDeadline } from "../../../base/async/deadline.ts";
import { type Clock, sleep } from "../../../base/clock.ts";
import {
  ClusterError,
  errorMessage,
  isClusterError,
  isDiskFailure,
  isShortage,
} from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import type { DescribeImageRequest } from "../../../gen/skep/DescribeImageRequest.ts";
import type { DescribeImageResponse } from "../../../gen/skep/DescribeImageResponse.ts";
import type { ImagePeer } from "../../../gen/skep/ImagePeer.ts";
import type { LocateImageResponse } from "../../../gen/skep/LocateImageResponse.ts";
import type { ReadLayerRequest } from "../../../gen/skep/ReadLayerRequest.ts";
import type { StoredLayer } from "../../../image/image-index.ts";
import { type VerifiedOffer, verifyOffer } from "../../../image/peers/image-offer.ts";
import type { IncomingImage, ReadBlob } from "../../../image/peers/incoming-image.ts";
import type { ChannelPool } from "../../../rpc/channel-pool.ts";

import type { OpenImage } from "./image-source.ts";

/** A source that sends nothing for this long has failed. */
const idleTimeoutMs = 20_000;
/** The delay before retrying once all sources have failed. */
const retryMs = 1_000;
/** For an image that exists only in the cluster: keep trying long enough to survive a restart of the source. */
const clusterOnlyLimits = { answerMs: 10_000, failuresMax: Infinity, stalledMsMax: 60_000 };
/** For an image that is also in a registry: give up early. */
const registryBackedLimits = { answerMs: 3_000, failuresMax: 2, stalledMsMax: 30_000 };

export interface PeerFetchDeps {
  readonly incoming: IncomingImage;
  readonly peers: Pick<ChannelPool, "unary" | "serverStream">;
  /** Asks the leader for other sources. */
  readonly locate: (failedNodeIds: string[]) => Promise<ImagePeer[]>;
  readonly knownLayers: () => readonly StoredLayer[];
  readonly signal: AbortSignal;
  readonly clock: Clock;
  readonly log: Logger;
}

type PeerLink = Pick<PeerFetchDeps, "peers" | "clock" | "signal">;

/**
 * Fetches an image from other nodes, failing over to the next source on error. Throws NOT_FOUND if no source delivers
 * it, and the system error if the disk is full or failing.
 */
export async function fetchFromPeers(
  reference: string,
  located: LocateImageResponse,
  deps: PeerFetchDeps,
): Promise<VerifiedOffer> {
  const { incoming, signal, clock, log } = deps;
  const { digest, isClusterOnly, holders } = located;
  const { answerMs, failuresMax, stalledMsMax } = isClusterOnly
    ? clusterOnlyLimits
    : registryBackedLimits;
  let [source, ...others] = located.sources;
  let failedNodeIds: string[] = [];
  let reason = "none of them is up";
  let progress = { bytes: 0, atMs: clock.monotonic() };
  while (source !== undefined || isClusterOnly) {
    if (source === undefined) {
      await sleep(clock, retryMs, signal);
      failedNodeIds = [];
    } else {
      try {
        return await fetchOnce({ reference, digest }, [source, ...others], answerMs, deps);
      } catch (error) {
        signal.throwIfAborted();
        const wouldFailWithAnySource =
          isShortage(error) || isDiskFailure(error) || isClusterError(error, "FAILED_PRECONDITION");
        if (wouldFailWithAnySource) throw error;
        reason = errorMessage(error);
        log.debug({ reference, ...source, err: reason }, "a source of an image failed");
        failedNodeIds.push(source.nodeId);
      }
    }
    const now = { bytes: incoming.receivedBytes, atMs: clock.monotonic() };
    if (now.bytes > progress.bytes) progress = now;
    if (failedNodeIds.length >= failuresMax || now.atMs - progress.atMs > stalledMsMax) break;
    // Ignore errors here, so that a leader election does not discard the data received so far.
    [source, ...others] = await deps.locate(failedNodeIds).catch(() => []);
  }
  throw new ClusterError(
    "NOT_FOUND",
    `the nodes that have it (${holders.join(", ")}) did not deliver it: ${reason}; start them, or run "skep system doctor" there`,
  );
}

/** Lets a manager read an image of one node without storing it. Nothing is verified. */
export async function openAtPeer(address: string, id: string, deps: PeerLink): Promise<OpenImage> {
  const imageRequest = { reference: id, digest: id };
  return {
    offer: await describe(address, imageRequest, idleTimeoutMs, deps),
    read: (blob, offset) =>
      readLayer(address, { ...imageRequest, blob, offset }, idleTimeoutMs, deps),
  };
}

function describe(
  address: string,
  imageRequest: DescribeImageRequest,
  timeoutMs: number,
  { peers, signal }: PeerLink,
): Promise<DescribeImageResponse> {
  return peers.unary(address, "ImageSource", "DescribeImage", imageRequest, { timeoutMs, signal });
}

async function fetchOnce(
  imageRequest: DescribeImageRequest,
  [first, ...others]: readonly [ImagePeer, ...ImagePeer[]],
  timeoutMs: number,
  deps: PeerFetchDeps,
): Promise<VerifiedOffer> {
  const offer = await describe(first.address, imageRequest, timeoutMs, deps);
  const platform = { os: "linux", architecture: goArchitecture(process.arch) };
  const reader = ({ address }: ImagePeer, firstChunkMs: number): ReadBlob => {
    return (blob, offset) =>
      readLayer(address, { ...imageRequest, blob, offset }, firstChunkMs, deps);
  };
  return await deps.incoming.receive(
    verifyOffer(offer, imageRequest.digest, platform),
    // Use a short timeout for the other sources: they have not responded yet, and may be behind a firewall.
    [
      reader(first, idleTimeoutMs),
      ...others.map((other) => reader(other, registryBackedLimits.answerMs)),
    ],
    deps.knownLayers(),
  );
}

async function* readLayer(
  address: string,
  request: ReadLayerRequest,
  firstChunkMs: number,
  { peers, clock, signal }: PeerLink,
): AsyncGenerator<Buffer> {
  const ended = new AbortController();
  const chunks = peers.serverStream(address, "ImageSource", "ReadLayer", request, {
    signal: AbortSignal.any([signal, ended.signal]),
  });
  try {
    for (let waitMs = firstChunkMs; ; waitMs = idleTimeoutMs) {
      const next = await withDeadline(clock, waitMs, `reading from ${address}`, chunks.next());
      if (next.done === true || next.value.data.length === 0) return;
      yield next.value.data;
    }
  } finally {
    ended.abort();
  }
}
