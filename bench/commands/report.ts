/** `dockerd` is Docker's CLI with dockerd. The others talk to skepd. */
export type Client = "dockerd" | "docker" | "skep" | "console";

export type Figures = Record<"wallMs" | "cpuMs" | "clientMb" | "daemonMb", number>;

export interface Result {
  readonly work: string;
  readonly client: Client;
  readonly scale: number;
  /** The figure by which the work is compared. */
  readonly measure: "wallMs" | "cpuMs";
  readonly figures: Figures;
}

/** A result of Skep, with what it is compared with. */
export interface Row extends Result {
  readonly peer: Figures | undefined;
  /** Skep's figure divided by Docker's. */
  readonly ratio: number | undefined;
  /** The figure divided by that of the smallest size. */
  readonly growth: number | undefined;
}

/** Skep's results with the worst ratio first. Those without a peer follow, with the slowest first. */
export function rankResults(results: readonly Result[]): Row[] {
  const scaleMin = Math.min(...results.map(({ scale }) => scale));
  const find = (work: string, client: Client, scale: number) =>
    results.find((each) => each.work === work && each.client === client && each.scale === scale);
  const rows = results
    .filter(({ client }) => client !== "dockerd")
    .map((result) => {
      const { work, client, scale, measure, figures } = result;
      const peer = find(work, "dockerd", scale)?.figures;
      const small = scale > scaleMin ? find(work, client, scaleMin)?.figures : undefined;
      const over = (other: Figures | undefined) => other && figures[measure] / other[measure];
      return { ...result, peer, ratio: over(peer), growth: over(small) };
    });
  return rows.toSorted(
    (a, b) => (b.ratio ?? -1) - (a.ratio ?? -1) || b.figures[b.measure] - a.figures[a.measure],
  );
}

export function formatRows(rows: readonly Row[]): string {
  const times = (value: number | undefined) => (value === undefined ? "" : `${value.toFixed(2)} ×`);
  const head = [
    ...["work", "client", "size", "ratio", "growth"],
    ...["wall ms", "CPU ms", "client MB", "daemon MB"].map((title) => `${title} (Docker)`),
  ];
  const lines = rows.map(({ work, client, scale, ratio, growth, figures, peer }) => [
    ...[work, client, `${scale} ×`, times(ratio), times(growth)],
    ...(["wallMs", "cpuMs", "clientMb", "daemonMb"] as const).map(
      (key) => figures[key].toFixed(0) + (peer ? ` (${peer[key].toFixed(0)})` : ""),
    ),
  ]);
  return [head, head.map(() => "---"), ...lines]
    .map((cells) => `| ${cells.join(" | ")} |`)
    .join("\n");
}
