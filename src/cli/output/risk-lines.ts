import type { LossJson, RiskJson } from "../../api/wire/swarm-check.ts";
import { groupBy } from "../../base/lists.ts";

/** A risk with the word for its kind. */
export type RiskLine = RiskJson & { readonly Kind: string };

/** Pure: the lines of a loss, for the CLI and the console. */
export function lossLines(loss: LossJson): RiskLine[] {
  const kinds: Record<string, readonly RiskJson[]> = {
    quorum: loss.Quorum ? [loss.Quorum] : [],
    service: loss.Pauses,
    tasks: loss.Unplaced,
    volume: [...loss.Volumes, ...(loss.LocalVolumes ?? [])],
    image: loss.Images,
    address: loss.Addresses,
  };
  return Object.entries(kinds).flatMap(([Kind, risks]) =>
    risks.map(({ Text, Remedy }) => ({ Kind, Text, Remedy })),
  );
}

/** Pure: puts the lines together that one remedy mends, so that it is shown once. */
export function byRemedy(lines: readonly RiskLine[]): [remedy: string, lines: RiskLine[]][] {
  return [...groupBy(lines, ({ Remedy }) => Remedy)];
}
