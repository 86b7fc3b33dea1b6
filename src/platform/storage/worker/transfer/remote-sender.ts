import { withDeadline } from "../../../../base/async/deadline.ts";
import type { Clock } from "../../../../base/clock.ts";
import { ClusterError, errorMessage, isClusterError } from "../../../../base/errors.ts";
import { newId } from "../../../../base/ids.ts";
import type { Random } from "../../../../base/random.ts";
import type { DescribeCopyResponse } from "../../../../gen/skep/DescribeCopyResponse.ts";
import type { ReceiveOrder } from "../../../../gen/skep/ReceiveOrder.ts";
import type { VolumeOrder } from "../../../../gen/skep/VolumeOrder.ts";
import type { ChannelPool } from "../../../../rpc/channel-pool.ts";
import type { Sender, SendRequest } from "../rsync/sender.ts";

const acceptMs = 5_000;
/** How long the source may take for the next part of a manifest. */
const manifestStallMs = 60_000;
/** Requests from workers are limited to 64 KiB. */
const uploadChunkBytesMax = 60 * 1024;

export interface RemoteSource {
  readonly address: string;
  readonly volumeId: string;
  readonly transferId: string;
}

export interface RemoteSenderDeps {
  readonly peers: Pick<ChannelPool, "serverStream" | "upload">;
  readonly clock: Clock;
  readonly random: Random;
}

export function sourceOf({ id }: VolumeOrder, receive: ReceiveOrder): RemoteSource {
  return { address: receive.fromAddress, volumeId: id, transferId: receive.transferId };
}

/** Fetches the metadata of the source node's copy. Throws like `remoteSender`. */
export async function describeRemote(
  { address, ...request }: RemoteSource,
  peers: Pick<ChannelPool, "unary">,
  signal: AbortSignal,
): Promise<DescribeCopyResponse> {
  try {
    checkAddress(address);
    const options = { signal, timeoutMs: acceptMs };
    return await peers.unary(address, "VolumeSource", "DescribeCopy", request, options);
  } catch (cause) {
    throw sourceError(cause);
  }
}

/** The sender for a volume on another node. Retryable errors have the code UNAVAILABLE. */
export function remoteSender(source: RemoteSource, deps: RemoteSenderDeps): Sender {
  return {
    isRemote: true,
    async send(request) {
      const ended = new AbortController();
      try {
        await streamFromSource(
          source,
          { ...request, signal: AbortSignal.any([request.signal, ended.signal]) },
          deps,
        );
      } catch (cause) {
        request.signal.throwIfAborted();
        throw sourceError(cause);
      } finally {
        ended.abort();
      }
    },
  };
}

/** Streams the manifest of the source node's copy. Throws like `remoteSender`. */
export async function* remoteManifest(
  { address, ...transfer }: RemoteSource,
  { peers, clock, random }: RemoteSenderDeps,
  signal: AbortSignal,
): AsyncGenerator<Buffer> {
  const ended = new AbortController();
  const options = { signal: AbortSignal.any([signal, ended.signal]) };
  const request = {
    ...transfer,
    callId: newId(random),
    step: "SEND_MANIFEST",
    isLast: true,
  } as const;
  try {
    const chunks = peers.serverStream(address, "VolumeSource", "SendVolume", request, options);
    for (;;) {
      const next = await withDeadline(clock, manifestStallMs, "the list of files", chunks.next());
      if (next.done) return;
      yield next.value.data;
    }
  } catch (cause) {
    signal.throwIfAborted();
    throw sourceError(cause);
  } finally {
    ended.abort();
  }
}

async function streamFromSource(
  { address, ...transfer }: RemoteSource,
  { step, isLive, input, write, signal }: SendRequest,
  { peers, clock, random }: RemoteSenderDeps,
): Promise<void> {
  checkAddress(address);
  const callId = newId(random);
  const sendStep = step === "list" ? "SEND_LIST" : "SEND_RSYNC";
  const request = { ...transfer, callId, step: sendStep, isLast: !isLive } as const;
  const chunks = peers.serverStream(address, "VolumeSource", "SendVolume", request, { signal });
  // The first chunk is empty, and only confirms that the call was accepted.
  await withDeadline(clock, acceptMs, `the answer of ${address}`, chunks.next());
  const uploadReceiverOutput = async () => {
    const upload = peers.upload(address, "VolumeSource", "AnswerSender", { signal });
    for await (const bytes of input) {
      for (let at = 0; at < bytes.length; at += uploadChunkBytesMax) {
        await upload.write({ callId, data: bytes.subarray(at, at + uploadChunkBytesMax) });
      }
    }
    upload.end();
  };
  // If the upload fails, the source fails the SendVolume stream with the reason.
  if (step === "rsync") uploadReceiverOutput().catch(() => {});
  for await (const { data } of chunks) await write(data);
}

function checkAddress(address: string): void {
  if (address === "") throw new ClusterError("UNAVAILABLE", "it does not listen");
}

function sourceError(cause: unknown): ClusterError {
  const reason = errorMessage(cause);
  return isClusterError(cause, "FAILED_PRECONDITION")
    ? new ClusterError(cause.code, `the source cannot send the volume: ${reason}`, { cause })
    : new ClusterError("UNAVAILABLE", `the source cannot be reached: ${reason}`, { cause });
}
