import { requestFields } from "./request-log.ts";

/** The id of the route's service if that has an access log, and otherwise empty. */
const loggedService = "var(txn.route),field(4,:)";

/** After the time and the service, it is the "combined" format with the host in front, and two more fields. */
export const accessLogFormat = `%[date(0,ms)] %[${loggedService}] %[var(txn.host)] %ci - - [%trg] "%HM %HPO%HQ %HV" %ST %B "%{+E}[var(txn.referer)]" "%{+E}[var(txn.agent)]" %Ta %s`;

/** The buffer in HAProxy's memory. It holds some 15,000 lines while no daemon reads it, and then drops the oldest. */
export const accessLogSection = ["ring access", "  format raw", "  maxlen 4608", "  size 6291456"];

/** The requests that are only drawn for the sample have a lower level. */
export const accessLogLine = "log ring@access len 4608 format raw local0 warning";

const linePattern = new RegExp(`^(?:[^ ]+ ){${requestFields.length}}(\\d{1,15}) (\\w+) (.*)$`, "s");

/** These follow `requestLogRules`. */
export const accessLogRules = [
  "set-log-level warning",
  "set-var(txn.referer) req.fhdr(referer),bytes(0,500)",
  "set-var(txn.agent) req.fhdr(user-agent),bytes(0,500)",
].map((rule) => `${rule} if { ${loggedService} -m reg . }`);

/** Makes a command socket send the lines of the buffer, and all further ones. */
export const accessLogCommand = "set timeout cli 24h;show events access -w";

/** Pure: a line of that socket; undefined for other text. Clients choose most of it, so it keeps only printable ASCII. */
export function parseAccessLine(
  line: Buffer,
): { serviceId: string; atMs: number; text: string } | undefined {
  const [, time, serviceId, rest] = linePattern.exec(line.toString("latin1")) ?? [];
  if (serviceId === undefined || rest === undefined) return undefined;
  // HAProxy has 400 or -1 for a client that has left before the answer. Readers of logs know nginx's 499 for that.
  const hasLeft = /^\S+ \S+ C\S(?: \S+){3} -1 /.test(line.toString("latin1"));
  const text = (hasLeft ? rest.replace(/( HTTP\/[\d.]+") -?\d+ \d+ /, "$1 499 0 ") : rest)
    .replace(/ (\w{12})\w*:\d+$| <NOSRV>$/, (_, taskId = "-") => ` ${taskId}`)
    .replace(/[^ -~]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, "0")}`);
  return { serviceId, atMs: Number(time), text };
}

/** Pure: the text for a request that its task has dropped, and HAProxy has not logged. `path` begins with the method. */
export function droppedText(
  route: string,
  { client, path, atMs }: { client: string; path: string; atMs: number },
): string {
  const [, day, month, year, time] = new Date(atMs).toUTCString().split(" ");
  const request = path.replace(/["\\]/g, encodeURIComponent);
  return `${route.split("/")[0]} ${client} - - [${day}/${month}/${year}:${time} +0000] "${request}" 502 0 "-" "-" 0 -`;
}
