import { plainText } from "./plain-text.ts";

/** The last lines that a failed task has written. */
export function LogLines({ lines }: { readonly lines: readonly string[] }) {
  return lines.length === 0 ? null : <pre>{lines.map(plainText).join("\n")}</pre>;
}
