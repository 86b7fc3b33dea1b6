import type { Clock } from "../../../../base/clock.ts";
import type { HostReport } from "../../../../gen/skep/HostReport.ts";
import type { HostUsage } from "../../../../gen/skep/HostUsage.ts";
import type { VolumeMetrics } from "../../../../gen/skep/VolumeMetrics.ts";
import { isValidSample, usageStaleAfterMs } from "../../../../model/usage.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import { volumeSubject } from "../../../../model/volumes/owner.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/** The latest host and volume metrics from each node. */
export class HostReports {
  readonly #clock: Clock;
  readonly #reports = new Map<string, HostReport & { readonly atMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Impossible values are ignored. */
  add(nodeId: string, { usage, volumes }: HostReport): void {
    this.#reports.set(nodeId, {
      usage: usage && Object.values(usage).every(isValidSample) ? usage : null,
      volumes: volumes.filter(({ bytes }) => bytes >= 0 && isValidSample(bytes)),
      atMs: this.#clock.monotonic(),
    });
  }

  remove(nodeId: string): void {
    this.#reports.delete(nodeId);
  }

  /** Undefined if the node's last report is stale, or its version does not report host metrics. */
  usageOf(nodeId: string): HostUsage | undefined {
    return this.#current(nodeId)?.usage ?? undefined;
  }

  /** One row for each volume on each node. */
  volumes(view: StoreView): VolumeMetrics[] {
    return [...view.all("node")].flatMap((node) =>
      (this.#current(node.id)?.volumes ?? []).map(({ name, bytes, stack, services }) => {
        const record = view.get("volume", name);
        const users =
          record?.users.filter((user) => user.isCurrent).map((user) => user.service) ?? [];
        return {
          name,
          bytes,
          stack: record ? volumeSubject(record).stack : stack,
          services: [...new Set([...users, ...services])],
          nodeId: node.id,
          hostname: hostnameOf(node),
        };
      }),
    );
  }

  #current(nodeId: string): HostReport | undefined {
    const report = this.#reports.get(nodeId);
    return report && this.#clock.monotonic() - report.atMs <= usageStaleAfterMs
      ? report
      : undefined;
  }
}
