import type { Clock } from "../../base/clock.ts";
import type { Random } from "../../base/random.ts";
import { type ProbeCommands, roundMaxMs } from "../dispatcher/probe-commands.ts";
import { planProbeCommands, testNetworkId } from "./plan-commands.ts";
import type { Pair } from "./plan-probes.ts";
import { firstPace, inOrderOfValue, nextPace, nextRound, quietSize } from "./plan-rounds.ts";
import { type Attempt, countedAttempts, suspectsOf } from "./suspects.ts";

/** The longest time that the probes of a check take. Those that have not run by then are left out. */
export const probingMaxMs = 75_000;

export interface ProbingDeps {
  readonly commands: Pick<ProbeCommands, "prepare" | "run">;
  readonly clock: Clock;
  readonly random: Random;
}

export interface Findings {
  /** The attempts whose results count. */
  readonly attempts: readonly Attempt[];
  /** Those that have failed beside many others, and for whose confirmation there was no time. */
  readonly suspects: readonly Attempt[];
  /** The ids of the nodes that have not reported, although the check did not overload them. */
  readonly silentNodes: ReadonlySet<string>;
  /** The number of probes for which there was no time. */
  readonly omitted: number;
}

/** Runs the probes in rounds, and repeats those that may have failed because of the others. */
export async function runInRounds(
  pairs: readonly Pair[],
  vxlanPort: number,
  deps: ProbingDeps,
): Promise<Findings> {
  const lastStartMs = deps.clock.monotonic() + probingMaxMs - roundMaxMs;
  const attempts = new Map<Pair, Attempt>();
  const silentNodes = new Set<string>();
  // Each round would wait for a silent node again.
  const needsSilentNode = ({ from, to }: Pair): boolean =>
    silentNodes.has(from.node.id) ||
    (to.network?.id === testNetworkId && silentNodes.has(to.node.id));
  let waiting = inOrderOfValue(pairs);
  let suspects: Attempt[] = [];
  let pace = firstPace;
  for (;;) {
    const leftMs = lastStartMs - deps.clock.monotonic();
    // The end is kept free for confirmations.
    const round = nextRound(pace, leftMs > roundMaxMs ? waiting : [], suspects);
    if (leftMs < 0 || round.pairs.length === 0) break;
    const { attempts: made, silentNodes: unreported } = await runAtOnce(
      round.pairs,
      vxlanPort,
      deps,
    );
    for (const attempt of made) attempts.set(attempt.pair, attempt);
    if (made.length <= quietSize) for (const id of unreported) silentNodes.add(id);
    pace = nextPace(pace, round, made);
    waiting = waiting.filter((pair) => !attempts.has(pair) && !needsSilentNode(pair));
    suspects = suspectsOf([...attempts.values()], quietSize);
    // No later round can confirm these.
    for (const { pair } of suspects) if (needsSilentNode(pair)) attempts.delete(pair);
    suspects = suspects.filter(({ pair }) => attempts.has(pair));
  }
  const inPlannedOrder = pairs.flatMap((pair) => attempts.get(pair) ?? []);
  const counted = countedAttempts(inPlannedOrder, suspects, waiting);
  return {
    attempts: counted,
    // The failures of a round that has overloaded the cluster say no more than probes that never ran.
    suspects: suspects.filter(({ roundSize }) => roundSize <= pace.window),
    silentNodes,
    omitted: waiting.length + attempts.size - counted.length,
  };
}

/** Runs the probes in a single round, and takes all results for true. */
export async function runAtOnce(
  pairs: readonly Pair[],
  vxlanPort: number,
  { commands, random }: ProbingDeps,
): Promise<Findings> {
  const byNode = Map.groupBy(pairs, ({ from }) => from.node.id);
  // Each round has its own temporary network, because the nodes remove it soon after a round's timeouts.
  const vniSalt = Buffer.from(random.bytes(2)).readUInt16BE();
  const probeCommands = planProbeCommands(byNode, vxlanPort, vniSalt);
  const prepared = await commands.prepare(probeCommands);
  const results = await commands.run(probeCommands);
  const isSetUp = ({ network, node }: Pair["to"]): boolean =>
    network?.id !== testNetworkId || (prepared.has(node.id) && results.has(node.id));
  const resultOf = new Map(
    [...byNode].flatMap(([id, sent]) => sent.map((pair, at) => [pair, results.get(id)?.[at]])),
  );
  const attempts = pairs.map((pair) => ({
    pair,
    result: resultOf.get(pair),
    wasSetUp: isSetUp(pair.to),
    roundSize: pairs.length,
  }));
  const silentNodes = new Set(probeCommands.keys()).difference(results);
  return { attempts, suspects: [], silentNodes, omitted: 0 };
}
