import type { LogEntry } from "../../runtime/logs/log-parser.ts";
import type { HealthProbe } from "../executor/health-watch.ts";

/** These leave half of a failure's record to the task's own log. */
const linesMax = 7;
const lineLengthMax = 200;

/** Pure: a failed health check as lines of a log. Of a long output they have the beginning and the end. */
export function healthLines({ endMs, exitCode, output }: HealthProbe): LogEntry[] {
  const lines = output.split(/[\r\n]+/).filter((line) => line.trim() !== "");
  if (lines.length > linesMax) lines.splice(linesMax >> 1, lines.length - linesMax + 1, "…");
  const code = exitCode < 0 ? "" : ` with exit code ${exitCode}`;
  return [
    `the health check failed${code}${lines.length === 0 ? ", and printed nothing" : ":"}`,
    ...lines.map(
      (line) => `  ${line.length > lineLengthMax ? `${line.slice(0, lineLengthMax)}…` : line}`,
    ),
  ].map((line) => ({ atMs: endMs, nanos: 0, stream: "stderr", data: Buffer.from(`${line}\n`) }));
}
