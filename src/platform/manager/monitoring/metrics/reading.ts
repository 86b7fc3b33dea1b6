import type { Measure, SubjectKind } from "../../../../api/syntax/measures.ts";

/** What is measured. `SubjectJson` in api/wire/history.ts explains the fields. */
export interface Subject {
  readonly kind: SubjectKind;
  readonly name: string;
  readonly stack: string;
  readonly services: readonly string[];
  readonly nodes: readonly string[];
}

/** What is known of one service, node, volume or route at a moment. A figure that was not measured is absent. */
export interface Reading {
  readonly subject: Subject;
  readonly values: Readonly<Partial<Record<Measure, number>>>;
}
