import type { NodeMetricsJson } from "../../../api/wire/metrics.ts";

export interface Meter {
  readonly name: string;
  readonly share: number;
  readonly text: string;
  readonly isHigh: boolean;
}

const highShare = 0.9;
/** The load average per core at which the load meter is full. */
const fullLoad = 2;

/** The usage meters of a host. */
export function metersOf(metrics: NodeMetricsJson | undefined): Meter[] {
  const { Host, TotalCPUs } = metrics ?? {};
  return [
    meter("CPU", Host?.CPU, 1),
    meter("Load", Host?.Load, (TotalCPUs || 1) * fullLoad, Host?.Load?.toFixed(1)),
    meter("Memory", Host?.MemoryBytes, Host?.MemoryTotalBytes),
    meter("Disk", Host?.Disk, 1),
  ];
}

function meter(name: string, part?: number | null, whole?: number | null, text?: string): Meter {
  if (typeof part !== "number" || !whole) return { name, share: 0, text: "–", isHigh: false };
  const share = Math.min(1, part / whole);
  return { name, share, text: text ?? `${Math.round(share * 100)}%`, isHigh: share >= highShare };
}
