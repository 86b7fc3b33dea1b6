import { requestFields } from "./request-log.ts";

/** The id of the route's service if that has an access log, and otherwise empty. */
const loggedService = "var(txn.route),field(4,:)";

/** Time, service id and host, then Apache's "combined" format, then the duration and the server. */
export const accessLogFormat = `%[date(0,ms)] %[${loggedService}] %[var(txn.host)] %ci - - [%trg] "%HM %HPO%HQ %HV" %ST %B "%{+E}[var(txn.referer)]" "%{+E}[var(txn.agent)]" %Ta %s`;

/** HAProxy's in-memory ring buffer. While no daemon reads it, it holds about 15,000 lines, then drops the oldest. */
export const accessLogSection = ["ring access", "  format raw", "  maxlen 4608", "  size 6291456"];

/** The level "warning" excludes requests that are logged only for sampling, which have a lower level. */
export const accessLogLine = "log ring@access len 4608 format raw local0 warning";

/** Skips the request log's fields, and captures the time, the service id and the rest of the line. */
const linePattern = new RegExp(`^(?:[^ ]+ ){${requestFields.length}}(\\d{1,15}) (\\w+) (.*)$`, "s");

/** Apply only if the service id is not empty. Must come after `requestLogRules`. */
export const accessLogRules = [
  "set-log-level warning",
  "set-var(txn.referer) req.fhdr(referer),bytes(0,500)",
  "set-var(txn.agent) req.fhdr(user-agent),bytes(0,500)",
].map((rule) => `${rule} if { ${loggedService} -m reg . }`);

/** Streams the buffered lines, and all future ones, over a command socket. */
export const accessLogCommand = "set timeout cli 24h;show events access -w";

/**
 * Parses a line from the ring buffer, or returns undefined. Escapes non-printable bytes, as clients control the text.
 */
export function parseAccessLine(
  line: Buffer,
): { serviceId: string; atMs: number; text: string } | undefined {
  const [, time, serviceId, rest] = linePattern.exec(line.toString("latin1")) ?? [];
  if (serviceId === undefined || rest === undefined) return undefined;
  // The termination state (third field) starts with "C", and the response time (seventh field) is -1.
  const hasClientAborted = /^\S+ \S+ C\S(?: \S+){3} -1 /.test(line.toString("latin1"));
  // HAProxy logs 400 or -1 when the client disconnects before the response. Use nginx's better-known 499 instead.
  const withStatus = hasClientAborted
    ? rest.replace(/( HTTP\/[\d.]+") -?\d+ \d+ /, "$1 499 0 ")
    : rest;
  const text = withStatus
    // Shorten the trailing server name to a 12-character task id.
    .replace(/ (\w{12})\w*:\d+$| <NOSRV>$/, (_, taskId = "-") => ` ${taskId}`)
    .replace(/[^ -~]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, "0")}`);
  return { serviceId, atMs: Number(time), text };
}

/** The log line for a request that the task dropped and HAProxy did not log. `path` starts with the HTTP method. */
export function droppedText(
  route: string,
  { client, path, atMs }: { client: string; path: string; atMs: number },
): string {
  const [, day, month, year, time] = new Date(atMs).toUTCString().split(" ");
  const request = path.replace(/["\\]/g, encodeURIComponent);
  return `${route.split("/")[0]} ${client} - - [${day}/${month}/${year}:${time} +0000] "${request}" 502 0 "-" "-" 0 -`;
}
