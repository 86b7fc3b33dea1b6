import { ClusterError } from "../errors.ts";

const shownMax = 200;
/** The maximum length of a value and of the output, so that no template can use up the memory. */
const lengthMax = 32 * 1024 * 1024;

/** Creates an INVALID_ARGUMENT error for a template. */
export function problem(reason: string): ClusterError {
  return new ClusterError("INVALID_ARGUMENT", `template: ${reason}`);
}

/** Shortens a text for error messages. */
export function short(text: string): string {
  return text.length > shownMax ? `${text.slice(0, shownMax)}…` : text;
}

/** Throws INVALID_ARGUMENT for a text that is too long. */
export function checkLength(text: string): void {
  if (text.length > lengthMax) {
    throw problem(`it makes a text of more than ${lengthMax} characters`);
  }
}
