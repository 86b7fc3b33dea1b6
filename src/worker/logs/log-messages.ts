import type { LogContextInput } from "../../gen/skep/LogContext.ts";
import type { LogMessage, LogMessageInput } from "../../gen/skep/LogMessage.ts";
import type { LogEntry } from "../../runtime/logs/log-parser.ts";

// `LogMessage.line_heads` in proto/logs.proto describes the layout.
const [nanosAt, lengthAt, flagsAt, headBytes] = [8, 12, 16, 17];
const [stderrFlag, contextFlag] = [1, 2];

/** A push is full when its lines reach this size. With the last line, it stays far below gRPC's limit. */
const pushBytesMax = 256 * 1024;
/** Roughly what a line adds to a push besides its text, if it has a message of its own. */
const messageBytes = 200;

/** Encodes lines of one task. Each element is one push to the leader. */
export function* logPushes(
  lines: readonly LogEntry[],
  context: LogContextInput,
  takesBatches: boolean,
): Generator<LogMessageInput[]> {
  for (let from = 0, to = 0; from < lines.length; from = to) {
    for (let bytes = 0; to < lines.length && bytes < pushBytesMax; to += 1)
      bytes += (lines[to]?.data.length ?? 0) + (takesBatches ? headBytes : messageBytes);
    const some = lines.slice(from, to);
    yield takesBatches ? [batchOf(some, context)] : some.map((line) => messageOf(line, context));
  }
}

/** The lines of a message, whether it has one or many. */
export function linesOf({ timestamp, stream, data, isContext, lineHeads }: LogMessage): LogEntry[] {
  if (lineHeads === undefined) {
    const { seconds = 0, nanos = 0 } = timestamp ?? {};
    const atMs = seconds * 1000 + Math.floor(nanos / 1e6);
    const name = stream === "STDERR" ? "stderr" : "stdout";
    return [{ atMs, nanos, stream: name, data, isContext: isContext === true }];
  }
  const heads = new DataView(lineHeads.buffer, lineHeads.byteOffset, lineHeads.length);
  const lines: LogEntry[] = [];
  for (let at = 0, offset = 0; at + headBytes <= lineHeads.length; at += headBytes) {
    const end = offset + heads.getUint32(at + lengthAt, true);
    const flags = heads.getUint8(at + flagsAt);
    lines.push({
      atMs: heads.getFloat64(at, true),
      nanos: heads.getUint32(at + nanosAt, true),
      stream: flags & stderrFlag ? "stderr" : "stdout",
      data: data.subarray(offset, end),
      isContext: (flags & contextFlag) !== 0,
    });
    offset = end;
  }
  return lines;
}

function batchOf(lines: readonly LogEntry[], context: LogContextInput): LogMessageInput {
  const lineHeads = Buffer.allocUnsafe(lines.length * headBytes);
  const heads = new DataView(lineHeads.buffer, lineHeads.byteOffset, lineHeads.length);
  let at = 0;
  for (const { atMs, nanos, stream, data, isContext } of lines) {
    const flags = (stream === "stderr" ? stderrFlag : 0) | (isContext ? contextFlag : 0);
    heads.setFloat64(at, atMs, true);
    heads.setUint32(at + nanosAt, nanos, true);
    heads.setUint32(at + lengthAt, data.length, true);
    heads.setUint8(at + flagsAt, flags);
    at += headBytes;
  }
  return { context, lineHeads, data: Buffer.concat(lines.map(({ data }) => data)) };
}

function messageOf(line: LogEntry, context: LogContextInput): LogMessageInput {
  const { atMs, nanos, stream, data, isContext } = line;
  return {
    context,
    timestamp: { seconds: Math.floor(atMs / 1000), nanos },
    stream: stream === "stdout" ? "STDOUT" : "STDERR",
    data: Buffer.from(data),
    ...(isContext && { isContext }),
  };
}
