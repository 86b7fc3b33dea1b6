/** A command line with an invalid value, and the expected error. */
export interface BadValue {
  /** Flags of the command line. The required arguments are added. */
  readonly args: readonly string[];
  readonly want: RegExp;
  /** The exit code, if it is not 125. Docker exits with 1 when two flags conflict. */
  readonly exitCode?: 1;
  /** Words at the end of the command line. */
  readonly last?: readonly string[];
  /**
   * "daemon" when the daemon refuses the value, with exit code 1. Otherwise no request is sent and the exit code is
   * 125.
   */
  readonly by?: "daemon";
}

/** At least one invalid value for a flag, or the reason why every value is valid. */
export type BadFlagRow = readonly BadValue[] | { readonly none: string };

/** Rows by the name of the flag. */
export type BadFlagTable = Readonly<Record<string, BadFlagRow>>;

/** A row for `--flag=value`, whose error must contain `want` after the name of the flag. */
export function bad(flag: string, value: string, want: string, by?: "daemon"): BadValue {
  const noun = by === "daemon" ? flag.slice(2).replace(/-add$/, "") : flag;
  const escaped = `${noun}[^]*${RegExp.escape(want)}`;
  const args = [flag.length > 0 ? `${flag}=${value}` : value];
  return { args, want: new RegExp(escaped), ...(by === undefined ? {} : { by }) };
}

/** An invalid value for a boolean flag. */
export function aSwitch(flag: string): readonly BadValue[] {
  return [bad(flag, "maybe", "true or false")];
}
