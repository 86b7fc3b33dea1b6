import { layOutMessage } from "../../base/message-layout.ts";
import { escapeControlInLines } from "../../client/text/escape-control.ts";

/** Writes a wrapped error or warning to stderr. Redact secrets first, because wrapping may split them. */
export function printMessage(message: string): void {
  const text = escapeControlInLines(message);
  process.stderr.write(`${process.env["SKEP_WRAP"] === "0" ? text : layOutMessage(text)}\n`);
}
