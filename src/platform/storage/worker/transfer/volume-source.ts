import { PassThrough } from "node:stream";
import { must } from "../../../../base/assert.ts";
import { untilAborted } from "../../../../base/async/deadline.ts";
import { type Clock, sleep } from "../../../../base/clock.ts";
import { ClusterError, errorMessage, failedPrecondition } from "../../../../base/errors.ts";
import type { DescribeCopyRequest } from "../../../../gen/skep/DescribeCopyRequest.ts";
import type { DescribeCopyResponse } from "../../../../gen/skep/DescribeCopyResponse.ts";
import type { SenderAnswer } from "../../../../gen/skep/SenderAnswer.ts";
import type { SendOrder } from "../../../../gen/skep/SendOrder.ts";
import type { SendVolumeRequest } from "../../../../gen/skep/SendVolumeRequest.ts";
import type { VolumeChunk } from "../../../../gen/skep/VolumeChunk.ts";
import type { VolumeOrder } from "../../../../gen/skep/VolumeOrder.ts";
import type { VolumeSourceHandlers } from "../../../../gen/skep/VolumeSource.ts";
import type { ServiceHandlers } from "../../../../rpc/api.ts";
import type { CallContext, MessageSink } from "../../../../rpc/call.ts";
import type { RoleRule } from "../../../../rpc/roles.ts";
import type { Copy } from "../../../../worker/volumes/copies/copy.ts";
import type { VolumeAgent } from "../commands/volume-agent.ts";
import { manifestOf } from "../manifest/manifest-thread.ts";
import { folderSender } from "../rsync/sender.ts";
import { writeTo } from "../rsync/write-to.ts";

const keepaliveMs = 1_000;
const noData = Buffer.alloc(0);

export const volumeSourceRoles = {
  DescribeCopy: "worker",
  SendVolume: "worker",
  AnswerSender: "worker",
} as const satisfies Record<string, RoleRule>;

/** Handles the VolumeSource service. `source` returns undefined while the node starts. */
export function volumeSourceHandlers(
  source: () => VolumeSource | undefined,
): ServiceHandlers<VolumeSourceHandlers> {
  const started = () => {
    const current = source();
    if (current === undefined) throw new ClusterError("UNAVAILABLE", "the node is still starting");
    return current;
  };
  return {
    describeCopy: async (request, context) => started().describe(request, context),
    sendVolume: async (request, context, stream) => started().send(request, context, stream),
    answerSender: async (chunks, context) => started().relayReceiverOutput(chunks, context),
  };
}

/** The send command that authorizes node `nodeId` to read the volume, if any. */
function findSendCommand(
  commands: readonly VolumeOrder[],
  nodeId: string,
  { volumeId, transferId }: DescribeCopyRequest,
): SendOrder | undefined {
  const send = commands.find(({ id }) => id === volumeId)?.send;
  return send?.transferId === transferId && send.toNodeId === nodeId ? send : undefined;
}

interface Call {
  readonly nodeId: string;
  readonly request: SendVolumeRequest;
  readonly input: PassThrough;
  readonly stop: AbortController;
}

/** Serves this node's volume copies to the nodes that they are moving to. */
export class VolumeSource {
  readonly #agent: VolumeAgent;
  readonly #clock: Clock;
  /** By volume id. A new call aborts the previous one, whose caller must have given up. */
  readonly #calls = new Map<string, Call>();

  constructor(agent: VolumeAgent, clock: Clock) {
    this.#agent = agent;
    this.#clock = clock;
  }

  /** Aborts the calls that these commands no longer authorize. */
  follow(commands: readonly VolumeOrder[]): void {
    for (const { nodeId, request, stop } of this.#calls.values()) {
      if (findSendCommand(commands, nodeId, request) !== undefined) continue;
      stop.abort(new ClusterError("ABORTED", "it has stopped sending"));
    }
  }

  describe(request: DescribeCopyRequest, context: CallContext): DescribeCopyResponse {
    const { labels, sinceMs } = this.#requireCopy(this.#authorize(request, context).copyId);
    return { labels, createdAtMs: sinceMs, hasManifest: true };
  }

  async send(
    request: SendVolumeRequest,
    context: CallContext,
    stream: MessageSink<VolumeChunk>,
  ): Promise<void> {
    const command = this.#authorize(request, context);
    if (request.isLast && command.stage !== "STAGE_FINAL") {
      throw new ClusterError("UNAVAILABLE", "it has no order for the last pass");
    }
    const nodeId = command.toNodeId;
    const call = { nodeId, request, input: new PassThrough(), stop: new AbortController() };
    this.#calls.get(request.volumeId)?.stop.abort(new ClusterError("ABORTED", "a newer call came"));
    this.#calls.set(request.volumeId, call);
    const release = this.#agent.copies.hold(command.copyId);
    try {
      await this.#sendCopy(
        command.copyId,
        call,
        stream,
        AbortSignal.any([context.signal, call.stop.signal]),
      );
    } catch (error) {
      if (!context.signal.aborted) throw error;
    } finally {
      call.stop.abort();
      call.input.destroy();
      if (this.#calls.get(request.volumeId) === call) this.#calls.delete(request.volumeId);
      release();
    }
  }

  /** Pipes the receiving rsync's output into the matching `send` call. */
  async relayReceiverOutput(
    chunks: AsyncIterable<SenderAnswer>,
    { peer }: CallContext,
  ): Promise<object> {
    let call: Call | undefined;
    try {
      for await (const { callId, data } of chunks) {
        call ??= [...this.#calls.values()].find(
          ({ nodeId, request }) => nodeId === peer?.nodeId && request.callId === callId,
        );
        if (call === undefined || call.stop.signal.aborted) {
          throw new ClusterError("NOT_FOUND", "no volume is being sent in that call");
        }
        await writeTo(call.input, data);
      }
      call?.input.end();
      return {};
    } catch (error) {
      call?.stop.abort(new ClusterError("UNAVAILABLE", "the target's answers broke off"));
      throw error;
    }
  }

  #authorize(request: DescribeCopyRequest, { peer }: CallContext): SendOrder {
    const { nodeId } = must(peer, "the caller's certificate");
    const command = findSendCommand(this.#agent.commands() ?? [], nodeId, request);
    if (command !== undefined) return command;
    throw new ClusterError(
      "PERMISSION_DENIED",
      `it has no order to send this volume to node ${nodeId}`,
    );
  }

  #requireCopy(id: string): Copy {
    const copy = this.#agent.copies.find(id);
    if (copy?.state === "COPY_ACTIVE" || copy?.state === "COPY_ASIDE") return copy;
    throw failedPrecondition("its copy is gone");
  }

  async #sendCopy(
    copyId: string,
    { request: { step, isLast }, input }: Call,
    stream: MessageSink<VolumeChunk>,
    signal: AbortSignal,
  ): Promise<void> {
    const agent = this.#agent;
    // Writes must be abortable: if the destination dies mid-transfer, a write could hang and hold the copy forever.
    const write = async (data: Buffer) => {
      signal.throwIfAborted();
      await untilAborted(stream.write({ data }), signal);
    };
    await write(noData); // Tells the caller that the call was accepted.
    // The last pass waits until all writers have stopped, sending keepalives meanwhile.
    while (isLast && !agent.isQuiesced(copyId)) {
      this.#requireCopy(copyId);
      const waited = new AbortController();
      const either = AbortSignal.any([signal, waited.signal]);
      await Promise.race([
        agent.waitUntil(() => agent.isQuiesced(copyId), either),
        sleep(this.#clock, keepaliveMs, either),
      ]).finally(() => waited.abort());
      await write(noData);
    }
    const { dataPath } = this.#requireCopy(copyId);
    if (step === "SEND_MANIFEST") {
      await sendManifest(dataPath, write, signal);
    } else {
      await folderSender(dataPath, this.#clock, true).send({
        step: step === "SEND_LIST" ? "list" : "rsync",
        isLive: !isLast,
        input,
        write,
        signal,
      });
    }
    if (isLast && !agent.isQuiesced(copyId)) {
      throw failedPrecondition("a container has started with it");
    }
  }
}

async function sendManifest(
  folder: string,
  write: (data: Buffer) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  try {
    for await (const data of manifestOf(folder, signal)) await write(data);
  } catch (error) {
    signal.throwIfAborted();
    throw failedPrecondition(`its files cannot be listed: ${errorMessage(error)}`);
  }
}
