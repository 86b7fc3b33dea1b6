import { layOutMessage } from "../../base/message-layout.ts";
import { escapeControlInLines } from "./escape-control.ts";

/** Writes an error or warning to standard error. Hidden values must be masked before, because a break may split them. */
export function printMessage(message: string): void {
  const text = escapeControlInLines(message);
  process.stderr.write(`${process.env["SKEP_WRAP"] === "0" ? text : layOutMessage(text)}\n`);
}
