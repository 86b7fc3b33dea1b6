import { readDurationNanos } from "../../base/duration.ts";
import { invalid } from "../validate/common-checks.ts";

// These settings of a service are labels, because Docker's clients drop unknown fields when they update a service.
const drainLabel = "skep.stop-drain-period";
const keepSourceLabel = "skep.keep-source";

export const defaultDrainMs = 5_000;
const drainMaxMs = 3_600_000;

type Labels = Readonly<Record<string, string>>;

export function hasBalancerLabels(labels: Labels): boolean {
  return labels[drainLabel] !== undefined || labels[keepSourceLabel] !== undefined;
}

/** How long a task's busy connections may delay its stop signal. */
export function drainPeriodMs(labels: Labels = {}): number {
  return readDrainMs(labels[drainLabel] ?? "") ?? defaultDrainMs;
}

/** The published ports whose tasks see the client's address, such as "443/tcp". */
export function keepSourcePorts(labels: Labels = {}): string[] {
  return (labels[keepSourceLabel]?.split(",") ?? []).flatMap((text) => readPort(text) ?? []);
}

/**
 * Throws INVALID_ARGUMENT for a malformed label. A port that is not published is allowed, since Docker's
 * `--publish-rm` leaves the label as it is.
 */
export function checkBalancerLabels(labels: Labels = {}): void {
  const period = labels[drainLabel];
  if (period !== undefined && readDrainMs(period) === undefined) {
    throw invalid(
      `stop-drain-period "${period}" (label ${drainLabel})`,
      "use a duration from 0s to 1h, such as 30s",
    );
  }
  const malformed = labels[keepSourceLabel]
    ?.split(",")
    .find((text) => readPort(text) === undefined);
  if (malformed !== undefined) {
    throw invalid(
      `port "${malformed}" (label ${keepSourceLabel})`,
      "list published ports, such as 443,53/udp",
    );
  }
}

function readDrainMs(text: string): number | undefined {
  const nanos = readDurationNanos(text);
  return nanos === undefined || nanos / 1e6 > drainMaxMs ? undefined : nanos / 1e6;
}

function readPort(text: string): string | undefined {
  const [, port, protocol = "tcp"] = /^([1-9]\d*)(?:\/(tcp|udp|sctp))?$/.exec(text.trim()) ?? [];
  return Number(port) <= 65_535 ? `${port}/${protocol}` : undefined;
}
