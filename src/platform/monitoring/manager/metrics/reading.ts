import type { MetricName, SubjectKind } from "../../../../api/syntax/metric-definitions.ts";

/** The object being measured. `SubjectJson` in api/wire/history.ts documents the fields. */
export interface Subject {
  readonly kind: SubjectKind;
  readonly name: string;
  readonly stack: string;
  readonly services: readonly string[];
  readonly nodes: readonly string[];
}

/** The metrics of one service, node, volume or route at one instant. Unmeasured metrics are absent. */
export interface Reading {
  readonly subject: Subject;
  readonly values: Readonly<Partial<Record<MetricName, number>>>;
}
