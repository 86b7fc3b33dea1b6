import { ExpansionLimit } from "../api/syntax/variables/expansion-limit.ts";
import type { ServiceSpecJson } from "../api/wire/service.ts";
import { ClusterError } from "../base/errors.ts";

/** A position in a compose file. Lines and columns start at 1. */
export interface SourceLocation {
  readonly file: string;
  readonly line: number;
  readonly column: number;
}

/** An error or warning about a compose file. */
export interface Problem {
  readonly location: SourceLocation;
  readonly message: string;
  readonly kind?: "missing-file";
}

/**
 * An invalid entry that is left out of the model, although it protects something, such as the login of a route. A deploy
 * refuses it. It is not an ordinary error, because the files that earlier releases recorded must remain readable.
 */
export interface DroppedEntry extends Problem {
  /** Set if the entry is only worth a warning when this service's running spec, or its absence, passes the test. */
  readonly harmlessFor?: {
    readonly service: string;
    readonly test: (running: ServiceSpecJson | undefined) => boolean;
  };
}

/** A variable in an env file that `skep stack deploy` parses differently from Docker Compose. */
export interface ParserDifference {
  readonly location: SourceLocation;
  readonly name: string;
  /** The value as Compose parses it. Undefined if Compose leaves the variable unset. */
  readonly value: string | undefined;
  /** The value as `skep stack deploy` parses it. Undefined if that leaves the variable unset. */
  readonly stackValue: string | undefined;
  /** Explains why Compose's value may not be what the author intended, and how to fix the file. */
  readonly caveat: string | undefined;
  /** The service that gets the variable from its `env_file`. */
  readonly service?: string | undefined;
}

/**
 * Collects errors and warnings, so that all of them are reported together. Every step of reading a compose file
 * receives this object, so it also carries the parsing mode.
 */
export class Problems {
  readonly #errors: Problem[] = [];
  #warnings: Problem[] = [];
  #dropped: DroppedEntry[] = [];

  /** Reported later as errors or warnings, after comparing them with the values in the running services. */
  parserDifferences: ParserDifference[] = [];

  /** Counts what variables insert into all compose files of the project. */
  expansion = new ExpansionLimit("project");

  /**
   * True for `skep deploy`, which reads files as `docker compose up` does. False for `skep stack deploy`, which reads
   * them as `docker stack deploy` does.
   */
  readonly isComposeMode: boolean;

  /** The files to read by the rules of `skep stack deploy`, even in Compose mode. */
  readonly #stackSyntaxFiles: readonly string[];

  constructor(isComposeMode = false, stackSyntaxFiles: readonly string[] = []) {
    this.#stackSyntaxFiles = stackSyntaxFiles;
    this.isComposeMode = isComposeMode;
  }

  usesComposeParser(file: string): boolean {
    return this.isComposeMode && !this.#stackSyntaxFiles.includes(file);
  }

  error(location: SourceLocation, message: string, kind?: Problem["kind"]): void {
    this.#errors.push({ location, message, ...(kind && { kind }) });
  }

  warn(location: SourceLocation, message: string): void {
    this.#warnings.push({ location, message });
  }

  drop(entry: DroppedEntry): void {
    this.#dropped.push(entry);
  }

  /**
   * Turns the dropped entries into errors, for files that the user can edit. Those that depend on the running services
   * are left to `checkDroppedEntries`.
   */
  refuseDropped(): void {
    this.#errors.push(...this.#dropped.filter(({ harmlessFor }) => harmlessFor === undefined));
  }

  /** Removes all but the errors at the given locations, and any warning whose message repeats an earlier one. */
  dropWarningsAt(locations: ReadonlySet<SourceLocation>): void {
    this.parserDifferences = this.parserDifferences.filter(
      ({ location }) => !locations.has(location),
    );
    this.#dropped = this.#dropped.filter(({ location }) => !locations.has(location));
    const remaining = this.#warnings.filter(({ location }) => !locations.has(location));
    this.#warnings = uniqueBy(remaining, ({ message }) => message);
  }

  /** Sorted by file and line, without the duplicates that YAML aliases can cause. */
  get errors(): readonly Problem[] {
    return sortAndDeduplicate(this.#errors);
  }

  get warnings(): readonly Problem[] {
    return sortAndDeduplicate(this.#warnings);
  }

  get dropped(): readonly DroppedEntry[] {
    return this.#dropped;
  }

  /**
   * Throws FAILED_PRECONDITION with one line for each error. That gives exit code 1, as in docker, because a bad
   * compose file is not a usage error.
   */
  check(): void {
    const { errors, warnings } = this;
    if (errors.length > 0) throw new ProblemsError(errors, warnings);
  }
}

/** The errors of compose files, which an editor can show at their lines. */
export class ProblemsError extends ClusterError {
  readonly problems: readonly Problem[];
  /** They may explain an error, as a variable that is not set does. */
  readonly warnings: readonly Problem[];

  constructor(problems: readonly Problem[], warnings: readonly Problem[] = []) {
    super("FAILED_PRECONDITION", problems.map(problemLine).join("\n"));
    this.problems = problems;
    this.warnings = warnings;
  }
}

/** Formats a problem as "compose.yml:3:5: services.web.image must be a string". */
export function problemLine({ location, message }: Problem): string {
  return `${location.file}:${location.line}:${location.column}: ${message}`;
}

function sortAndDeduplicate(problems: readonly Problem[]): readonly Problem[] {
  const files = [...new Set(problems.map(({ location }) => location.file))];
  return uniqueBy(problems, problemLine).sort(
    (a, b) =>
      files.indexOf(a.location.file) - files.indexOf(b.location.file) ||
      a.location.line - b.location.line ||
      a.location.column - b.location.column,
  );
}

function uniqueBy(problems: readonly Problem[], keyOf: (problem: Problem) => string): Problem[] {
  const firstByKey = new Map<string, Problem>();
  for (const problem of problems) {
    const key = keyOf(problem);
    if (!firstByKey.has(key)) firstByKey.set(key, problem);
  }
  return [...firstByKey.values()];
}
