import { type ClusterError, invalidArgument } from "../errors.ts";

const shownMax = 200;

/** Creates an INVALID_ARGUMENT error for a template. */
export function problem(reason: string): ClusterError {
  return invalidArgument(`template: ${reason}`);
}

/** Shortens a text for error messages. */
export function short(text: string): string {
  return text.length > shownMax ? `${text.slice(0, shownMax)}…` : text;
}
