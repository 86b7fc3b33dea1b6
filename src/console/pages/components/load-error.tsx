import { useCluster } from "../state/live.ts";
import type { Polled } from "../state/use-polled.ts";
import { ErrorNotice } from "./page.tsx";

/** Shows why data could not be loaded. Hidden during a connection outage, which has its own banner. */
export function LoadError({ of }: { readonly of: Pick<Polled<unknown>, "error"> }) {
  if (useCluster().problem !== undefined) return null;
  return <ErrorNotice error={of.error} />;
}
