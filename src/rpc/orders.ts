import { ClusterError } from "../base/errors.ts";
import type { NodeOrder } from "../gen/skep/NodeOrder.ts";
import type { NodeReport, NodeReportInput } from "../gen/skep/NodeReport.ts";
import { reportBytesMax } from "./limits.ts";
import { messageCodec } from "./load-proto.ts";

export type OrderKind = NonNullable<NodeOrder["kind"]>;
export type OrderOf<Kind extends OrderKind> = NonNullable<NodeOrder[Kind]>;
export type ReportOf<Kind extends OrderKind> = NonNullable<NodeReport[Kind]>;

/** How a node carries out each kind of order. It does not answer the others. */
export type OrderHandlers = {
  readonly [Kind in OrderKind]?: (order: OrderOf<Kind>) => Promise<NodeReportInput[Kind]>;
};

const codec = messageCodec<NodeReportInput, NodeReport>("NodeReport");

/** Throws RESOURCE_EXHAUSTED. The limit of the method is that of its largest kind. */
export function checkReportSize(report: NodeReport): void {
  const bytesMax = reportBytesMax(report.kind);
  if (codec.encode(report).length <= bytesMax) return;
  throw new ClusterError("RESOURCE_EXHAUSTED", `the report is larger than ${bytesMax} bytes`);
}
