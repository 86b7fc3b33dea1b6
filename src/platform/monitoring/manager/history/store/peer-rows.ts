import { CoalescedRun } from "../../../../../base/async/coalesced-run.ts";
import type { Clock } from "../../../../../base/clock.ts";
import { ClusterError } from "../../../../../base/errors.ts";
import type { HistoryRow } from "../../../../../gen/skep/HistoryRow.ts";
import type { HistorySegment } from "../../../../../gen/skep/HistorySegment.ts";
import type { ChannelPool } from "../../../../../rpc/channel-pool.ts";
import type { MethodName, RequestOf, ResponseOf } from "../../../../../rpc/services.ts";
import { isKey, type KeyRange, type RowSource } from "./row-source.ts";
import type { TableName } from "./tables.ts";
import { WaitingRows } from "./waiting-rows.ts";

const timeoutMs = 4_000;
/** After a failed call, reads skip this peer for this long, or until another call succeeds. */
const avoidMs = 30_000;

export interface PeerRowsDeps {
  readonly channels: Pick<ChannelPool, "unary">;
  readonly clock: Clock;
}

/** Client for another manager's copy of the history. */
export class PeerRows implements RowSource {
  /** The digest that each of its segments had when this manager last copied from it. */
  copied = new Map<string, number>();
  readonly address: string;
  readonly #deps: PeerRowsDeps;
  readonly #unsent = new WaitingRows();
  readonly #sending = new CoalescedRun(() => this.#send());
  #hasMissed = false;
  #failedAtMs = Number.NEGATIVE_INFINITY;

  constructor(address: string, deps: PeerRowsDeps) {
    this.address = address;
    this.#deps = deps;
  }

  /** Sends rows in the background. On failure, the next push tells the peer to pull what it has missed. */
  push(rows: readonly HistoryRow[]): void {
    if (!this.#unsent.add(rows)) this.#hasMissed = true;
    void this.#sending.request();
  }

  async flush(): Promise<void> {
    await this.#sending.idle();
  }

  async summaries(): Promise<readonly HistorySegment[]> {
    return (await this.#call("ListSegments", {})).segments;
  }

  async keys(table: TableName, range: KeyRange): Promise<readonly string[]> {
    this.#checkNotAvoided();
    return (await this.#call("ListRowKeys", { table, ...range })).keys.filter(isKey);
  }

  async get(table: TableName, keys: readonly string[]): Promise<readonly HistoryRow[]> {
    this.#checkNotAvoided();
    return (await this.#call("GetRows", { table, keys: [...keys] })).rows;
  }

  async #send(): Promise<void> {
    const request = { rows: this.#unsent.all(), hasMissed: this.#hasMissed };
    this.#unsent.remove(request.rows);
    this.#hasMissed = false;
    await this.#call("PushRows", request).catch(() => {
      this.#hasMissed = true;
    });
  }

  #checkNotAvoided(): void {
    if (this.#deps.clock.monotonic() - this.#failedAtMs < avoidMs) {
      throw new ClusterError("UNAVAILABLE", `the manager at ${this.address} does not answer`);
    }
  }

  async #call<M extends MethodName<"History">>(
    method: M,
    request: RequestOf<"History", M>,
  ): Promise<ResponseOf<"History", M>> {
    const { channels, clock } = this.#deps;
    try {
      const response = await channels.unary(this.address, "History", method, request, {
        timeoutMs,
      });
      this.#failedAtMs = Number.NEGATIVE_INFINITY;
      return response;
    } catch (error) {
      this.#failedAtMs = clock.monotonic();
      throw error;
    }
  }
}
