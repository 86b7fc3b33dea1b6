import type { DiskRoom } from "../../base/disk-room.ts";
import type { LogOwner } from "../../model/log-selector.ts";

const ageMsMax = 7 * 24 * 3_600_000;
const bytesMax = 2 ** 30;
/** Each log counts as at least this share of the budget, which limits their number. */
const logsMax = 2_000;

/** The log of a task that was removed. */
export interface KeptLog extends LogOwner {
  readonly keptAtMs: number;
  readonly bytes: number;
}

/** Pure: how much the logs may take: 1 GiB, and at most a tenth of what would be free without them. */
export function budgetBytes({ freeBytes }: DiskRoom, logs: readonly KeptLog[]): number {
  if (freeBytes === 0) return 0;
  return Math.min(bytesMax, logs.reduce((sum, { bytes }) => sum + bytes, freeBytes) / 10);
}

/**
 * Pure: the logs to delete. Beyond the budget, the service that takes most loses its oldest log. So one that keeps
 * crashing does not push out the logs of others.
 */
export function expiredLogs(logs: readonly KeptLog[], budget: number, nowMs: number): KeptLog[] {
  const weightOf = ({ bytes }: KeptLog) => Math.max(1, bytes, Math.floor(budget / logsMax));
  const expired: KeptLog[] = [];
  const services = new Map<string, { weight: number; logs: KeptLog[] }>();
  let total = 0;
  for (const log of logs.toSorted((a, b) => a.keptAtMs - b.keptAtMs)) {
    if (nowMs - log.keptAtMs > ageMsMax || weightOf(log) > budget) {
      expired.push(log);
      continue;
    }
    const service = services.get(log.serviceName) ?? { weight: 0, logs: [] };
    services.set(log.serviceName, service);
    service.logs.push(log);
    service.weight += weightOf(log);
    total += weightOf(log);
  }
  while (total > budget) {
    const largest = [...services.values()].reduce((a, b) => (b.weight > a.weight ? b : a));
    for (const oldest of largest.logs.splice(0, 1)) {
      expired.push(oldest);
      largest.weight -= weightOf(oldest);
      total -= weightOf(oldest);
    }
  }
  return expired;
}
