import { get, type IncomingMessage } from "node:http";
import { setTimeout as pause } from "node:timers/promises";
import type { ClientsPlan, Reply } from "./clients.ts";

// Asks each URL of the plan once a second on a new connection, and prints a line of JSON for each request.

const roundsMax = 3_600;
const { requests, timeoutMs } = JSON.parse(process.argv[2] ?? "") as ClientsPlan;
const headers = { host: "web.test", padding: ".".repeat(3_000) };

process.stdin.resume().on("end", () => process.exit());
let dueMs = performance.now();
for (let round = 0; round < roundsMax; round += 1) {
  for (const [index, { url }] of requests.entries()) {
    const sentMs = Date.now();
    void ask(url).then((answer) => {
      const reply: Reply = { index, round, sentMs, ...answer };
      process.stdout.write(`${JSON.stringify(reply)}\n`);
    });
    // After a delay it catches up, but by no more than one round.
    dueMs = Math.max(dueMs + 1_000 / requests.length, performance.now() - 1_000);
    if (dueMs > performance.now()) await pause(Math.max(0, dueMs - performance.now()));
  }
}

async function ask(url: string): Promise<Pick<Reply, "isOk" | "text">> {
  const signal = AbortSignal.timeout(timeoutMs);
  try {
    const answer = await new Promise<IncomingMessage>((resolve, reject) => {
      get(url, { agent: false, headers, signal }, resolve).on("error", reject);
    });
    const body = (await answer.toArray()).join("").replace(/\s+/g, " ").trim().slice(0, 80);
    const isOk = answer.statusCode === 200;
    return { isOk, text: isOk ? body : `${answer.statusCode} ${body}` };
  } catch (error) {
    return { isOk: false, text: signal.aborted ? "no answer" : String(error) };
  }
}
