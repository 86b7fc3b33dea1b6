import type { ChildProcess } from "node:child_process";
import { join } from "node:path";
import { errorMessage } from "../../../src/base/errors.ts";
import { type Logger, silentLogger } from "../../../src/base/log.ts";
import type { TestHost } from "../cluster/test-hosts.ts";

/** A program of this folder that runs on a test host and answers calls. */
export class HostProgram {
  readonly host: TestHost;
  readonly #child: ChildProcess;
  readonly #waiting = new Map<
    number,
    { resolve(value: unknown): void; reject(error: Error): void }
  >();
  #sequence = 0;

  constructor(host: TestHost, main: string, env: NodeJS.ProcessEnv = process.env) {
    this.host = host;
    this.#child = host.spawn(process.execPath, [join(import.meta.dirname, main)], {
      stdio: ["ignore", "inherit", "inherit", "ipc"],
      env,
    });
    this.#child.on("message", (message) => {
      const { id, value, error } = message as { id: number; value: unknown; error?: string };
      const waiting = this.#waiting.get(id);
      this.#waiting.delete(id);
      if (error === undefined) waiting?.resolve(value);
      else waiting?.reject(new Error(error));
    });
    this.#child.on("exit", () => {
      for (const { reject } of this.#waiting.values()) reject(new Error(`${main} exited`));
      this.#waiting.clear();
    });
  }

  /** Kills the process, like a daemon that crashes. */
  async kill(): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    await new Promise<void>((resolve) => {
      this.#child.once("exit", () => resolve());
      this.#child.kill("SIGKILL");
    });
  }

  protected ask<T>(name: string, args: readonly unknown[]): Promise<T> {
    this.#sequence += 1;
    const id = this.#sequence;
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, { resolve, reject });
      // With a callback, writing to a program that has ended does not emit an unhandled error.
      this.#child.send({ id, name, args }, (error) => {
        if (error) reject(error);
      });
    });
  }
}

/** For the program: a log that shows only errors. */
export const log: Logger = {
  ...silentLogger,
  error: (fields, message) => process.stderr.write(`${message} ${JSON.stringify(fields)}\n`),
  child: () => log,
};

/** For the program: answers calls until the test has gone. */
export function answerCalls(answer: (name: string, args: unknown[]) => Promise<unknown>): void {
  process.on("message", (message) => {
    const { id, name, args } = message as { id: number; name: string; args: unknown[] };
    answer(name, args).then(
      (value) => process.send?.({ id, value }),
      (error: unknown) => {
        const cause = error instanceof Error ? error.cause : undefined;
        const isTold = cause === undefined || errorMessage(error).endsWith(errorMessage(cause));
        const more = isTold ? "" : `: ${errorMessage(cause)}`;
        process.send?.({ id, error: `${errorMessage(error)}${more}` });
      },
    );
  });
  process.on("disconnect", () => process.exit());
}
