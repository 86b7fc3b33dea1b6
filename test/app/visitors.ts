import { Agent, get } from "node:http";
import type { TestHost } from "../support/cluster/test-hosts.ts";
import { connectFrom } from "../support/networks/connect-from.ts";

const answerMs = 30_000;
const burstMax = 20;

/** Asks a proxy's port 80 for one site at a fixed rate, whether or not earlier requests have their answers. */
export class Visitors {
  readonly site: string;
  /** The body of the last good answer. */
  page = "";
  #answered = 0;
  #lost: string[] = [];
  readonly #pending = new Set<Promise<void>>();
  readonly #agent: Agent;
  readonly #timer: NodeJS.Timeout;

  constructor(from: TestHost, proxyIp: string, url: string, perSecond: number) {
    this.site = `${url} at ${perSecond}/s`;
    this.#agent = Object.assign(new Agent({ keepAlive: true }), {
      createConnection: () => connectFrom(`/run/netns/${from.name}`, proxyIp, 80),
    });
    const startMs = performance.now();
    let sent = 0;
    this.#timer = setInterval(() => {
      const due = Math.ceil(((performance.now() - startMs) / 1000) * perSecond);
      // A machine that cannot keep up leaves requests out, or it would never get to read the answers.
      for (sent = Math.max(sent, due - burstMax); sent < due; sent += 1) this.#ask(url);
    }, 5);
  }

  /** The number of good answers since the last call, and the reason for each request that had none. */
  take(): { readonly answered: number; readonly lost: readonly string[] } {
    const counts = { answered: this.#answered, lost: this.#lost };
    this.#answered = 0;
    this.#lost = [];
    return counts;
  }

  /** Waits for the requests that are under way. One that went to a task that is gone fails only after 30 s. */
  async pendingEnded(): Promise<void> {
    await Promise.all(this.#pending);
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#agent.destroy();
  }

  #ask(url: string): void {
    const lose = (error: Error) => this.#lost.push(error.message);
    const call = get(url, { agent: this.#agent, timeout: answerMs }, (answer) => {
      const chunks: Buffer[] = [];
      answer.on("data", (chunk: Buffer) => chunks.push(chunk)).on("error", lose);
      answer.on("end", () => {
        if (answer.statusCode !== 200) return void this.#lost.push(`status ${answer.statusCode}`);
        this.#answered += 1;
        this.page = Buffer.concat(chunks).toString();
      });
    });
    call.on("timeout", () => call.destroy(new Error("no answer"))).on("error", lose);
    const ended = new Promise<void>((resolve) => call.on("close", resolve));
    this.#pending.add(ended);
    void ended.then(() => this.#pending.delete(ended));
  }
}
