import type { Clock } from "../../base/clock.ts";
import { clockToleranceMs } from "../../model/agreed-time.ts";
import { probeClock } from "../../rpc/clock-probe.ts";
import { backdateMs } from "../issuing/root-ca.ts";
import { readCertificate, validityOf } from "../x509/certificate.ts";
import { isTrusted } from "../x509/trust.ts";

/** One end of a connection. */
export interface DatedEnd {
  /** What messages call it. */
  readonly name: string;
  readonly nowMs: number | undefined;
  /** That of its certificate. */
  readonly validity: { readonly fromMs: number; readonly untilMs: number };
}

/** The node that asks. One that is joining has no certificate yet. */
interface Caller {
  readonly name: string;
  readonly rootCaPem: string;
  readonly certificatePem?: string;
}

/**
 * Says why this node and the one at "host:port" refuse each other's certificates, if the reason is the time. Resolves
 * with undefined otherwise, and if no node of this cluster answers there.
 */
export async function findClockRefusal(
  { name, rootCaPem, certificatePem }: Caller,
  other: { readonly name: string; readonly address: string },
  deps: { readonly clock: Pick<Clock, "now">; readonly signal?: AbortSignal },
): Promise<string | undefined> {
  const reading = await probeClock(other.address, deps.signal);
  if (reading === undefined || !isTrusted(reading.certificate.toString(), rootCaPem))
    return undefined;
  const nowMs = deps.clock.now();
  const theirs = { ...other, nowMs: reading.nowMs, validity: validityOf(reading.certificate) };
  const validity =
    certificatePem === undefined
      ? { fromMs: (reading.nowMs ?? nowMs) - backdateMs, untilMs: Number.POSITIVE_INFINITY }
      : validityOf(readCertificate(certificatePem, "this node's certificate"));
  return clockRefusalText({ name, nowMs, validity }, theirs);
}

/** Undefined if both certificates are valid by both clocks, or if only this node's own is due for renewal. */
export function clockRefusalText(
  own: DatedEnd & { readonly nowMs: number },
  other: DatedEnd,
): string | undefined {
  const isValid = ({ validity }: DatedEnd, atMs: number) =>
    atMs >= validity.fromMs && atMs <= validity.untilMs;
  if (other.nowMs !== undefined && Math.abs(other.nowMs - own.nowMs) > clockToleranceMs) {
    const timesMs = [own.nowMs, other.nowMs];
    if (timesMs.every((atMs) => isValid(own, atMs) && isValid(other, atMs))) return undefined;
    const times = `${timeText(own.nowMs)} and ${timeText(other.nowMs)}`;
    return `the clocks of ${own.name} and of ${other.name} differ, so certificates are refused: they showed ${times}; on the host with the wrong one, run "timedatectl set-ntp true"`;
  }
  if (isValid(other, own.nowMs)) return undefined;
  const period = `from ${timeText(other.validity.fromMs)} to ${timeText(other.validity.untilMs)}`;
  return `the certificate of ${other.name} is valid ${period}, but the clock of ${own.name} showed ${timeText(own.nowMs)}; once both clocks are right, it is renewed within a few minutes`;
}

function timeText(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+/, "");
}
