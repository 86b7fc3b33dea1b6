import type { LossJson, RiskJson } from "../../api/wire/swarm-check.ts";

/** A risk labelled with its category. */
export type RiskLine = RiskJson & { readonly Kind: string };

/** Flattens the forecast impact of losing a node into lines, for the CLI and the web console. */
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

/** Groups lines by remedy, so that each remedy is shown once. */
export function byRemedy(lines: readonly RiskLine[]): [remedy: string, lines: RiskLine[]][] {
  return [...Map.groupBy(lines, ({ Remedy }) => Remedy)];
}
