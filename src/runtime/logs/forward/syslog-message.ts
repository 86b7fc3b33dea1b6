import type { SyslogSettings } from "../../../model/containers/syslog-settings.ts";
import type { LogEntry } from "../log-parser.ts";

/** The container that a message comes from. */
export interface SyslogSender {
  readonly tag: string;
  readonly hostname: string;
  readonly pid: number;
}

const severities = { stdout: 6, stderr: 3 };

/** Pure: a line of output as a syslog message, in the formats that Docker sends. */
export function syslogMessage(
  entry: LogEntry,
  { address, facility, format }: SyslogSettings,
  sender: SyslogSender,
): Buffer {
  const priority = facility * 8 + severities[entry.stream];
  const message = Buffer.concat([
    Buffer.from(`<${priority}>${header(entry, format, sender)} `),
    entry.data,
    Buffer.from(entry.data.at(-1) === 0x0a ? "" : "\n"),
  ]);
  // RFC 5425 §4.3
  const isCounted = address.protocol === "tcp+tls" && format.startsWith("rfc5424");
  return isCounted ? Buffer.concat([Buffer.from(`${message.length} `), message]) : message;
}

function header(
  { atMs, nanos }: LogEntry,
  format: SyslogSettings["format"],
  { tag, hostname, pid }: SyslogSender,
): string {
  const date = new Date(atMs);
  if (format.startsWith("rfc5424")) {
    const fraction = format === "rfc5424" ? "" : `.${String(nanos).padStart(9, "0").slice(0, 6)}`;
    return `1 ${date.toISOString().slice(0, 19)}${fraction}Z ${hostname} ${tag} ${pid} ${tag} -`;
  }
  // These formats have the local time, as in "Jan  2 15:04:05".
  const [, month, day = "", , time] = date.toString().split(" ");
  const host = format === "rfc3164" ? ` ${hostname}` : "";
  return `${month} ${day.replace(/^0/, " ")} ${time}${host} ${tag}[${pid}]:`;
}
