import type { PeerCertificate } from "node:tls";
import { Metadata, type sendUnaryData, type UntypedHandleCall } from "@grpc/grpc-js";
import { ClusterError, errnoCode, errorMessage } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { type CallContext, type MessageSink, messageSink } from "../call.ts";
import { authorize, type PeerIdentity, type RoleRule } from "../roles.ts";
import { toGrpcError } from "../status.ts";
import { type AnyCall, ServedCall } from "./served-call.ts";

/** Ends a call with an error. */
type EndCall = (error: unknown) => void;

/** An open stream or link. */
export interface LiveStream {
  /** "" for a caller without a certificate. */
  readonly nodeId: string;
  /** Throws when the caller is no longer permitted to use it. */
  readonly check: () => void;
  readonly terminate: EndCall;
}

export type LooseHandler = (
  input: unknown,
  context: CallContext,
  stream?: MessageSink<unknown>,
) => Promise<unknown>;

export interface ServedMethod {
  /** As in "Control.GetService". */
  readonly name: string;
  readonly handler: LooseHandler;
  readonly rule: RoleRule;
  readonly requestStream: boolean;
  readonly responseStream: boolean;
}

export interface ServeMethodDeps {
  /** Identifies the node that owns a certificate. Throws if that node is refused. */
  readonly peerFrom: (certificate: PeerCertificate | undefined) => PeerIdentity | undefined;
  /** Throws if the caller at "ip:port" has a certificate that is not valid now. */
  readonly checkDates: (remoteAddress: string) => void;
  /** Holds each stream while it is open. */
  readonly live: Set<LiveStream>;
  readonly log: Logger;
}

/** Adapts a handler for grpc-js: authorizes the caller first, and converts thrown errors to a gRPC status. */
export function serveMethod(
  { name, handler, rule, requestStream, responseStream }: ServedMethod,
  { peerFrom, checkDates, live, log }: ServeMethodDeps,
): UntypedHandleCall {
  // There is no certificate unless it was verified with our root.
  const peerOf = (call: AnyCall) => peerFrom(call.getAuthContext()?.sslPeerCertificate);
  const run = async (call: AnyCall, terminate: EndCall): Promise<unknown> => {
    const peer = peerOf(call);
    if (peer === undefined && rule !== "anyone") checkDates(call.getPeer());
    authorize(rule, peer, name);
    const context = new ServedCall(call, peer);
    if (!requestStream && !responseStream) return await handler(call.request, context);
    const stream: LiveStream = {
      nodeId: peer?.nodeId ?? "",
      check: () => authorize(rule, peerOf(call), name),
      terminate: (error) => {
        context.abort();
        terminate(error);
      },
    };
    live.add(stream);
    // Tells the caller that the call was accepted, because the first message may take long. Until then, grpc-js
    // also retains every message that the caller sends, for a retry.
    call.sendMetadata(new Metadata());
    try {
      // Keeps the stream open when the handler stops reading early, so that it can still respond.
      const input = requestStream ? call.iterator({ destroyOnReturn: false }) : call.request;
      return responseStream
        ? await handler(input, context, messageSink(call, context.signal))
        : await handler(input, context);
    } finally {
      live.delete(stream);
    }
  };
  if (responseStream) {
    const serveStream = (call: AnyCall): void => {
      const end = once((error?: unknown) => {
        if (error === undefined) call.end();
        else call.emit("error", logAndConvertError(name, error, log));
      });
      void run(call, end).then(() => end(), end);
    };
    return serveStream as UntypedHandleCall;
  }
  const serveUnary = (call: AnyCall, reply: sendUnaryData<unknown>): void => {
    const end = once((error: unknown, response?: unknown) => {
      if (error === undefined) reply(null, response);
      else reply(logAndConvertError(name, error, log));
    });
    void run(call, end).then((response) => end(undefined, response), end);
  };
  return serveUnary as UntypedHandleCall;
}

function logAndConvertError(
  name: string,
  error: unknown,
  log: Logger,
): ReturnType<typeof toGrpcError> & Error {
  if (errnoCode(error) === "ERR_STREAM_PREMATURE_CLOSE") {
    log.debug({ method: name }, "the caller disconnected during a stream");
  } else if (!(error instanceof ClusterError)) {
    log.error({ method: name, err: error }, "rpc handler failed");
  }
  return Object.assign(new Error(errorMessage(error)), toGrpcError(error));
}

/** Ignores all but the first call, because a stream that was ended early must not be ended again. */
function once<A extends unknown[]>(work: (...args: A) => void): (...args: A) => void {
  let isDone = false;
  return (...args) => {
    if (isDone) return;
    isDone = true;
    work(...args);
  };
}
