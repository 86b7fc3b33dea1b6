import type { Command } from "commander";
import { errorMessage } from "../base/errors.ts";
import { ApiError } from "../client/routes/api-error.ts";
import { encodeFilters, type Filters } from "../client/routes/filters.ts";
import { escapeControlInLines } from "../client/text/escape-control.ts";
import { type CommonEvent, isCommonEvent, type OperationSession } from "../operations/session.ts";
import { invalid } from "../project/values/values.ts";
import { type Column, formatHelp, formatList, isTemplate } from "./text/list.ts";
import { printProgress } from "./text/progress.ts";

/** The daemon connection and terminal of a running command. */
export interface Session extends OperationSession {
  /** Writes a line to standard output. Control characters are escaped unless `isRaw` is set. */
  print(text: string, isRaw?: boolean): void;
  /** Writes a line to standard error. */
  warn(text: string): void;
  /** Writes an explanation to standard error, where it does not disturb scripts that read the result. */
  readonly note?: (text: string) => void;
  /** Whether standard output is a terminal, on which progress can be redrawn. */
  readonly terminal: boolean;
  /** Width of the terminal. Redrawn lines must not be longer, or they would wrap. */
  readonly columns: number;
  /**
   * Marks the command as unfinished: if stdout is closed from now on, it fails with this note instead of exiting with
   * 0.
   */
  readonly setUnfinished?: (note: string | undefined) => void;
  /** Like `print`, for a document whose fields the caller has masked. */
  readonly printMasked?: (text: string) => void;
}

/** The `emit` of a Session. It uses `this`, so a copy of the session with another `print` or `warn` stays consistent. */
export function printEmitted(
  this: Pick<Session, "print" | "warn" | "terminal" | "columns">,
  event: CommonEvent,
): void {
  if (event.kind === "progress") printProgress(this, event);
  else if (event.kind === "warning") this.warn(event.text);
  else this.print(event.text);
}

/** The session for an operation whose own events `show` prints. */
export function showingEvents<Event extends { readonly kind: string }>(
  session: Session,
  show: (event: Event) => void,
): OperationSession<Event> {
  return {
    ...session,
    emit: (event) => (isCommonEvent(event) ? session.emit(event) : show(event)),
  };
}

/** Opens the session when a command runs, so that `--help` needs no daemon. */
export type OpenSession = () => Session;

/**
 * Encodes `--filter key=value` texts, and the filters in `more`, as the API's JSON. Undefined when there are none.
 * Throws INVALID_ARGUMENT.
 */
export function filterQuery(texts: readonly string[] = [], more: Filters = {}): string | undefined {
  const filters = new Map(Object.entries(more));
  for (const text of texts) {
    const index = text.indexOf("=");
    if (index <= 0) throw invalid("--filter", text, "key=value such as name=web");
    const [key, value] = [text.slice(0, index).trim(), text.slice(index + 1).trim()];
    filters.set(key, [...(filters.get(key) ?? []), value]);
  }
  return encodeFilters(Object.fromEntries(filters));
}

/** The flags of the commands that wait for their result and show progress. */
export interface WaitFlags {
  readonly detach?: boolean;
  readonly quiet?: boolean;
}

/** The flags of the commands that list objects. */
export interface ListingFlags {
  readonly filter?: readonly string[];
  readonly quiet?: boolean;
  readonly format?: string;
  /** False for `--no-trunc`. */
  readonly trunc?: boolean;
}

/** Adds the ListingFlags. Service and task lists also get `--no-trunc`. */
export function withListFlags(command: Command, kind?: "services" | "tasks"): Command {
  command
    .option("-f, --filter <filter>", "filter by key=value, such as name=web", collect)
    .option("--format <format>", formatHelp);
  if (kind === "tasks") command.option("--no-resolve", "show IDs instead of names");
  if (kind)
    command.option("--no-trunc", `do not shorten IDs${kind === "tasks" ? " and errors" : ""}`);
  return command.option("-q, --quiet", "print only IDs");
}

/** Prints rows in the format of `--format`, or only their IDs with `--quiet`. */
export function printList(
  session: Session,
  columns: readonly Column[],
  rows: readonly (readonly string[])[],
  options: ListingFlags,
): void {
  const text =
    options.quiet === true
      ? rows.map(([id = ""]) => id).join("\n")
      : formatList(columns, rows, options.format);
  if (text !== "") session.print(text, options.quiet !== true && isTemplate(options.format));
}

/** Collects the values of a flag that can be repeated. */
export function collect(value: string, previous: string[] | undefined): string[] {
  return [...(previous ?? []), value];
}

/** Calls `action` for each name and prints the result. Continues past failures, then throws all errors together. */
export async function forEachName(
  session: Session,
  names: readonly string[],
  action: (name: string) => Promise<string>,
): Promise<void> {
  const errors: unknown[] = [];
  for (const name of names) {
    try {
      session.print(await action(name));
    } catch (error) {
      errors.push(error);
    }
  }
  throwAll(errors);
}

/** Throws the errors, if any, as an AggregateError with one message line per error. */
export function throwAll(errors: readonly unknown[]): void {
  if (errors.length > 0) throw new AggregateError(errors, errors.map(formatUserError).join("\n"));
}

/** Builds a command action that runs `act` on each name argument and prints the names that succeeded. */
export function onEachName<Flags>(
  open: OpenSession,
  act: (session: Session, name: string, flags: Flags) => Promise<unknown>,
) {
  return (names: string[], flags: Flags): Promise<void> => {
    const session = open();
    return forEachName(session, names, (name) => act(session, name, flags).then(() => name));
  };
}

/** Formats labels for lists: "a=b,c=d". */
export function labelsText(labels: Readonly<Record<string, string>> = {}): string {
  return Object.entries(labels)
    .map(([key, value]) => `${key}=${value}`)
    .join(",");
}

/** The user-facing message for an error. Errors from the daemon get Docker's prefix. */
export function formatUserError(error: unknown): string {
  const source = error instanceof ApiError ? "Error response from daemon: " : "";
  return escapeControlInLines(`${source}${errorMessage(error)}`);
}
