import { failedPrecondition } from "../base/errors.ts";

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

/** A value that older clients read differently from Compose. It is undefined where a reading does not set it. */
export interface Correction {
  readonly location: SourceLocation;
  readonly name: string;
  readonly value: string | undefined;
  readonly former: string | undefined;
  /** Why Compose's reading may not be what the author has meant, with a way out. */
  readonly doubt: string | undefined;
  /** The service that gets it from `env_file`. */
  readonly service?: string | undefined;
}

/** Collects errors and warnings, so that all of them are reported together. */
export class Problems {
  readonly #errors: Problem[] = [];
  #warnings: Problem[] = [];

  /** They become errors or warnings once they are compared with what runs. */
  corrections: Correction[] = [];

  /** Whether the files are read for `skep deploy`. */
  readonly isUp: boolean;

  /** The files that are read by `load/older-versions/dotenv.ts`. */
  readonly #formerFiles: readonly string[];

  constructor(isUp = false, formerFiles: readonly string[] = []) {
    this.#formerFiles = formerFiles;
    this.isUp = isUp;
  }

  readsAsCompose(file: string): boolean {
    return this.isUp && !this.#formerFiles.includes(file);
  }

  error(location: SourceLocation, message: string, kind?: Problem["kind"]): void {
    this.#errors.push({ location, message, ...(kind && { kind }) });
  }

  warn(location: SourceLocation, message: string): void {
    this.#warnings.push({ location, message });
  }

  /** Forgets the warnings about values that do not count, and those that repeat an earlier one in another place. */
  dropWarningsAt(locations: ReadonlySet<SourceLocation>): void {
    this.corrections = this.corrections.filter(({ location }) => !locations.has(location));
    const seen = new Set<string>();
    this.#warnings = this.#warnings.filter(
      ({ location, message }) =>
        !locations.has(location) && !seen.has(message) && seen.add(message),
    );
  }

  /** Sorted by file and line, without duplicates. An alias can repeat a problem. */
  get errors(): readonly Problem[] {
    return inOrder(this.#errors);
  }

  get warnings(): readonly Problem[] {
    return inOrder(this.#warnings);
  }

  /**
   * Throws FAILED_PRECONDITION with one line for each error. The exit code is then 1, like docker's, because the flags
   * are valid.
   */
  check(): void {
    const lines = this.errors.map(problemLine);
    if (lines.length > 0) throw failedPrecondition(lines.join("\n"));
  }
}

/** Formats a problem as "compose.yml:3:5: services.web.image must be a string". */
export function problemLine({ location, message }: Problem): string {
  return `${location.file}:${location.line}:${location.column}: ${message}`;
}

function inOrder(problems: readonly Problem[]): readonly Problem[] {
  const seen = new Set<string>();
  const files = [...new Set(problems.map(({ location }) => location.file))];
  return problems
    .filter((problem) => !seen.has(problemLine(problem)) && seen.add(problemLine(problem)))
    .sort(
      (a, b) =>
        files.indexOf(a.location.file) - files.indexOf(b.location.file) ||
        a.location.line - b.location.line ||
        a.location.column - b.location.column,
    );
}
