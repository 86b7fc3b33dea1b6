import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { fileURLToPath } from "node:url";

/** Number of requests that failed for one reason, and the times of the first and the last one. */
export interface Failure {
  readonly times: number;
  readonly firstS: number;
  readonly lastS: number;
}

/** The result of a load of requests. */
export interface LoadResult {
  readonly sent: number;
  readonly ok: number;
  /** Failed requests by reason. */
  readonly failures: Readonly<Record<string, Failure>>;
  /** Number of answers by their body. */
  readonly bodies: Readonly<Record<string, number>>;
  /** Requests that took a second or more to connect, which is when TCP repeats an unanswered attempt. */
  readonly retried?: Failure;
  readonly worstMs: number;
}

/** Throws an error with the reasons if any request failed. */
export function assertAllAnswered({ sent, ok, failures }: LoadResult, what = "requests"): void {
  const told = Object.entries(failures).map(
    ([reason, { times, firstS, lastS }]) => `${times} x ${reason} (sent ${firstS} to ${lastS} s)`,
  );
  assert.ok(ok === sent, `${what}: ${ok} of ${sent} answered; ${told.join(", ")}`);
}

/** A running load. */
export interface RequestLoad {
  /** Stops the load, waits for pending requests and resolves with the result. */
  stop(): Promise<LoadResult>;
}

/**
 * Requests `url` from a network namespace (a path below /run or /proc) `rate` times per second, for at most
 * `secondsMax`. Several URLs, separated by spaces, take turns. Names are resolved by the container's resolver.
 * `host` replaces the Host header, so that a route can be asked at a node's address.
 */
export function startRequestLoad(
  namespacePath: string,
  url: string,
  rate: number,
  secondsMax = 300,
  host = "",
): RequestLoad {
  const main = fileURLToPath(new URL("./request-load-main.js", import.meta.url));
  const args = [process.execPath, main, url, String(rate), String(secondsMax), host];
  const child = spawn("nsenter", [`--net=${namespacePath}`, ...args], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  const chunks: Buffer[] = [];
  child.stdout.on("data", (chunk: Buffer) => chunks.push(chunk));
  const ended = new Promise<void>((resolve, reject) => {
    child.on("error", reject);
    child.on("close", () => resolve());
  });
  ended.catch(() => {}); // `stop` reports the error.
  return {
    async stop() {
      child.stdin.on("error", () => {}); // The program may have ended by itself.
      child.stdin.end();
      await ended;
      return JSON.parse(Buffer.concat(chunks).toString()) as LoadResult;
    },
  };
}
