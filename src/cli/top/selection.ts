export const views = ["services", "nodes", "tasks"] as const;
export type View = (typeof views)[number];

/** The columns that only services with a route and their tasks have. */
export const trafficKeys = ["requests", "errors", "latency", "p50", "p95", "p99"] as const;

/** In the order of the columns. */
export const sortKeys = [
  "name",
  "cpu",
  "memory",
  "received",
  "sent",
  "connections",
  "restarts",
  ...trafficKeys,
] as const;
export type SortKey = (typeof sortKeys)[number];

/** Which rows `skep top` shows, and in which order. An empty filter matches everything. */
export interface Selection {
  readonly view: View;
  /** Names ascend and numbers descend, unless the order is reversed. */
  readonly sort: SortKey;
  readonly isReversed: boolean;
  /** Only the tasks of this service and this node count. */
  readonly service: string;
  readonly node: string;
  /** Only these services and their tasks are listed. */
  readonly services?: readonly string[] | undefined;
  /** A part of the row's name. */
  readonly name: string;
}
