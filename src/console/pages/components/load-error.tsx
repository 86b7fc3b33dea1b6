import { useCluster } from "../state/live.ts";
import type { Polled } from "../state/use-polled.ts";
import { ErrorNotice } from "./page.tsx";

interface Props {
  readonly of: Pick<Polled<unknown>, "error"> & { readonly value?: unknown };
  /** Names the data where its place on the page does not, as in "The volumes". */
  readonly what?: string;
}

/** Shows why data could not be loaded. Hidden during a connection outage, which has its own banner. */
export function LoadError({ of: { error, value }, what }: Props) {
  if (useCluster().problem !== undefined || error === undefined) return null;
  const reason = what === undefined ? error : `${what} cannot be read: ${error}`;
  return (
    <ErrorNotice
      error={value === undefined ? reason : `${reason}\nThis is the last known state.`}
    />
  );
}
