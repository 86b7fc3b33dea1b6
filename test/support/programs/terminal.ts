import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { stripVTControlCharacters } from "node:util";
import { until } from "../until.ts";

/** A program in a terminal, which script(1) of bsdutils provides. Tests send keys to it. Call `close` at the end. */
export class Terminal {
  readonly #child: ChildProcessWithoutNullStreams;
  #shown = "";

  /** `command` is a shell command. */
  constructor(command: string, env: NodeJS.ProcessEnv) {
    this.#child = spawn("script", ["-q", "-e", "-c", command, "/dev/null"], { env });
    const show = (text: string): void => {
      this.#shown = (this.#shown + stripVTControlCharacters(text)).slice(-65_536);
    };
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream.setEncoding("utf8").on("data", show);
    }
    this.#child.stdin.on("error", () => {}); // The program has ended. `until` reports that its output is missing.
  }

  /** Sends keys, and resolves with the new output once it matches. */
  async type(keys: string, want: RegExp, timeoutMs = 10_000): Promise<string> {
    const from = this.#shown.length;
    const after = (): string => this.#shown.slice(from);
    this.#child.stdin.write(keys);
    try {
      return await until(`${want} shown`, timeoutMs, () => want.test(after()) && after());
    } catch (error) {
      throw new Error(`${String(error)}; shown is ${JSON.stringify(after())}`);
    }
  }

  /** Ends the program and its terminal. */
  close(): void {
    this.#child.kill("SIGKILL"); // script(1) ignores other signals while its program runs.
  }
}
