import { isUtf8 } from "node:buffer";
import type { LogLineJson } from "../../api/wire/log-line.ts";
import type { LogContext } from "../../gen/skep/LogContext.ts";
import type { ContainerLogEntry } from "../backend/containers.ts";
import { frameHeadBytes, logTimestamp, writeFrameHead } from "../streams.ts";

export interface LineFormat {
  readonly timestamps: boolean;
  /** The attributes that precede each line's text, in ASCII. */
  readonly details?: string | undefined;
  /** Without frames, for a container with a terminal. */
  readonly raw: boolean;
}

/** Formats lines as Docker's API does, in one buffer. Each line has its own frame, as clients expect. */
export function formatLines(lines: readonly ContainerLogEntry[], format: LineFormat): Buffer {
  const { timestamps, raw } = format;
  const details = Buffer.from(format.details === undefined ? "" : `${format.details} `);
  const times = timestamps ? lines.map(timestampWriter()) : [];
  let size = lines.length * (details.length + (raw ? 0 : frameHeadBytes));
  for (const { data } of lines) size += data.length;
  for (const time of times) size += time.length + 1;
  const output = Buffer.allocUnsafe(size);
  let [at, index] = [0, 0];
  for (const { stream, data } of lines) {
    const frameAt = at;
    if (!raw) at += frameHeadBytes;
    if (timestamps) at += output.write(`${times[index]} `, at, "latin1");
    if (details.length > 0) output.set(details, at);
    output.set(data, at + details.length);
    at += details.length + data.length;
    if (!raw) writeFrameHead(output, frameAt, stream, at - frameAt - frameHeadBytes);
    index += 1;
  }
  return output;
}

/** Formats lines of one task as `LogLineJson`, each followed by CR LF. */
export function formatJsonLines(
  lines: readonly ContainerLogEntry[],
  context: LogContext | null,
): string {
  const { taskName = "", taskId = "", nodeId = "" } = context ?? {};
  // A task's name is SERVICE.SLOT.ID, with the node's ID in place of the slot for a global service.
  const parts = taskName.split(".");
  const sharedFields = JSON.stringify({
    Service: parts[0] ?? "",
    Task: parts.slice(0, 2).join("."),
    TaskID: taskId,
    NodeID: nodeId,
  } satisfies Partial<LogLineJson>).slice(1, -1);
  const timeOf = timestampWriter();
  let json = "";
  for (const line of lines) {
    const { data, stream, isContext } = line;
    const bytes = Buffer.isBuffer(data) ? data : Buffer.from(data);
    const end = lengthWithoutLineBreak(bytes);
    const text = bytes.toString("utf8", 0, end);
    const isBinary = text.includes("\ufffd") && !isUtf8(bytes);
    json += `{"Time":"${timeOf(line)}",${sharedFields},"Stream":"${stream}","Text":${JSON.stringify(text)}`;
    if (isContext) json += ',"IsContext":true';
    if (isBinary) json += `,"Bytes":"${bytes.toString("base64", 0, end)}"`;
    json += "}\r\n";
  }
  return json;
}

/** Formats a date only once for each second, because that is slow. */
function timestampWriter(): (line: ContainerLogEntry) => string {
  let [lastSeconds, start] = [Number.NaN, ""];
  return ({ atMs, nanos }) => {
    const seconds = Math.floor(atMs / 1000);
    if (seconds !== lastSeconds)
      [lastSeconds, start] = [seconds, logTimestamp(seconds, 0).slice(0, -"000000000Z".length)];
    return `${start}${String(nanos).padStart(9, "0")}Z`;
  };
}

function lengthWithoutLineBreak(line: Uint8Array): number {
  const [carriageReturn, lineFeed, { length }] = [0x0d, 0x0a, line];
  if (line[length - 1] !== lineFeed) return length;
  return length - (line[length - 2] === carriageReturn ? 2 : 1);
}
