import { once } from "node:events";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { must } from "../../src/base/assert.ts";
import type { TestHost } from "../../test/support/cluster/test-hosts.ts";
import { until } from "../../test/support/until.ts";

/** Requests for a page whose text is "LINE REPLICA", from another host. */
export interface Visitor {
  /** Resolves with the time, by `performance.now`, at which the last of so many replicas first answered with the line. */
  served(line: string, replicas: number): Promise<number>;
  stop(): Promise<{ readonly sent: number; readonly lost: number }>;
}

export function startVisitor(host: TestHost, url: string): Visitor {
  const main = fileURLToPath(new URL("./visitor-main.js", import.meta.url));
  const child = host.spawn(process.execPath, [main, url], { stdio: ["pipe", "pipe", "inherit"] });
  const lines: { text: string; atMs: number }[] = [];
  const reader = createInterface({ input: must(child.stdout, "the visitor's output") });
  reader.on("line", (text) => lines.push({ text, atMs: performance.now() }));
  const beginning = (word: string) => lines.filter(({ text }) => text.startsWith(`${word} `));
  return {
    served: (line, replicas) =>
      until(
        `${replicas} replicas with ${line}`,
        120_000,
        async () => beginning(line)[replicas - 1]?.atMs,
      ),
    async stop() {
      child.stdin?.end();
      await once(reader, "close");
      return { sent: Number(beginning("sent")[0]?.text.slice(5)), lost: beginning("lost").length };
    },
  };
}
