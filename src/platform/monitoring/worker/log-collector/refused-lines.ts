import type { LogEntry } from "../../../../runtime/logs/log-parser.ts";

/** Message size limits to try: a whole line, Promtail's default, RFC 5424 §6.1, and RFC 3164. */
const limits = [20_000, 8_192, 2_048, 1_024];
const note = Buffer.from(
  "skep: a line may be missing here, because the collector has refused it\n",
);

/** Sends lines on a new connection, and returns whether the collector accepted them. */
type TrySend = (lines: readonly LogEntry[], bytesMax: number | undefined) => Promise<boolean>;

/**
 * Works around lines that make the collector close the connection. Syslog does not say which line it rejected, or why.
 * So this bisects down to a single line, and retries that line as valid UTF-8, split into ever shorter parts.
 */
export class RefusedLines {
  /** The size limit that worked. It applies to all later messages. */
  bytesMax: number | undefined;

  /** Throws if the collector accepts nothing at all, so that an outage never causes lines to be skipped. */
  async deliver(lines: readonly LogEntry[], trySend: TrySend): Promise<void> {
    const [first] = lines;
    if (first === undefined || (await trySend(lines, this.bytesMax))) return;
    if (lines.length > 1) {
      const middle = Math.floor(lines.length / 2);
      await this.deliver(lines.slice(0, middle), trySend);
      return await this.deliver(lines.slice(middle), trySend);
    }
    for (const limit of limits.filter((candidate) => candidate < (this.bytesMax ?? Infinity))) {
      if (!(await trySend(lines, limit))) continue;
      // A short line was rejected for its encoding, not its size. Any limit, even the highest, forces valid UTF-8.
      const mayBeTooLong = first.data.length > limit / 4;
      if (mayBeTooLong) this.bytesMax = limit;
      else this.bytesMax ??= limits[0];
      return;
    }
    if (!(await trySend([{ ...first, data: note }], this.bytesMax)))
      throw new Error(
        "it closes the connection at every message; check that it is up, and whether it expects tcp://, tcp+octets:// or tls://",
      );
    // Try once more: the earlier failures may have been an outage that just ended.
    await trySend(lines, this.bytesMax);
  }
}
