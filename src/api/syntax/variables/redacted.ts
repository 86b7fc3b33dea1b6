import { hiddenValue } from "../diff-values.ts";

declare const brand: unique symbol;

/** Stands for a value that a release has not recorded. It is text in JSON, but the compiler refuses it as a string. */
export interface Redacted {
  readonly [brand]: true;
}

export const redacted = hiddenValue as unknown as Redacted;

export function isRedacted(value: string | Redacted | undefined): value is Redacted {
  return value === redacted;
}
