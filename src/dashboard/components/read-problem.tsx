import { useCluster } from "../state/live.ts";
import type { Polled } from "../state/use-polled.ts";
import { Empty, Problem } from "./page.tsx";

/** Says why something cannot be read. It is silent during an outage, which the top of the page explains. */
export function ReadProblem({ of }: { readonly of: Pick<Polled<unknown>, "error" | "isMissing"> }) {
  if (useCluster().problem !== undefined) return null;
  return of.isMissing ? <Empty>{of.error}</Empty> : <Problem error={of.error} />;
}
