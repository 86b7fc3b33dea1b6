import type { ProbeResult } from "../../gen/skep/ProbeResult.ts";
import { defaultVxlanPort } from "../../model/defaults.ts";
import { diagnosePaths, slowMs } from "./diagnose-paths.ts";
import { type ProbeOutcome, pathsByNodes } from "./paths.ts";
import { nodePairKey, type Pair, pathKey } from "./plan-probes.ts";

/** The latest run of one probe. */
export interface Attempt {
  readonly pair: Pair;
  /** Undefined if the source's node has not reported in time. */
  readonly result: ProbeResult | undefined;
  /** False if the target is on the temporary network, and may not have been set up yet. */
  readonly wasSetUp: boolean;
  /** How many probes ran at the same time in the whole cluster. */
  readonly roundSize: number;
}

/**
 * The attempts that would be reported as problems, but may have failed because of the check's own load. An attempt is
 * beyond suspicion once its path has shown the same symptoms in a round of at most `quietSize` probes.
 */
export function suspectsOf(attempts: readonly Attempt[], quietSize: number): Attempt[] {
  const failed = attempts.filter((attempt) => symptomsOf(attempt) !== "");
  const confirmed = new Set(failed.filter(({ roundSize }) => roundSize <= quietSize).map(faultKey));
  const withProblems = new Set(
    pathsByNodes(outcomesOf(attempts).filter(({ sent }) => sent > 0))
      .filter((paths) => diagnosePaths(paths, defaultVxlanPort).length > 0)
      .flatMap(([path]) => path?.outcomes.map(nodePairKey) ?? []),
  );
  return failed.filter(
    (attempt) =>
      !confirmed.has(faultKey(attempt)) &&
      (attempt.result === undefined || withProblems.has(nodePairKey(attempt.pair))),
  );
}

/**
 * The attempts to diagnose when the check ends. Suspects are left out. So are two nodes with a path that then has no
 * attempt, because a diagnosis compares all their paths.
 */
export function countedAttempts(
  attempts: readonly Attempt[],
  suspects: readonly Attempt[],
  waiting: readonly Pair[],
): Attempt[] {
  const settled = [...new Set(attempts).difference(new Set(suspects))];
  const checkedPaths = new Set(settled.map(({ pair }) => pathKey(pair)));
  const incomplete = new Set(
    [...waiting, ...suspects.map(({ pair }) => pair)]
      .filter((pair) => !checkedPaths.has(pathKey(pair)))
      .map(nodePairKey),
  );
  return settled.filter(({ pair }) => !incomplete.has(nodePairKey(pair)));
}

/** Equal for the attempts that have failed in the same way on the same path. */
export function faultKey(attempt: Attempt): string {
  return `${pathKey(attempt.pair)} ${symptomsOf(attempt)}`;
}

/** Names all symptoms of an attempt that load can cause; "" if it has none. */
export function symptomsOf({ result }: Attempt): string {
  if (result === undefined) return "unreported";
  const { sent, received, latencyMs, pathMtu, mtu, tcpFails } = result;
  return [
    received < sent && (received === 0 ? "silence" : "loss"),
    latencyMs >= slowMs && "latency",
    pathMtu > 0 && pathMtu < mtu && "mtu",
    tcpFails && "tcp",
  ]
    .filter(Boolean)
    .join();
}

export function outcomesOf(attempts: readonly Attempt[]): ProbeOutcome[] {
  return attempts.flatMap(({ pair, result }) => (result ? { ...pair, ...result } : []));
}
