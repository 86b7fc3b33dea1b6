import { Agent, request } from "node:http";
import type { SiteClient } from "../support/routes/sites.ts";

const answerMs = 60_000;
const burstMax = 20;
const postEvery = 10;

/** Asks nodes in turn for a site at a fixed rate, whether or not earlier requests have their answers. */
export class RouteLoad {
  /** The paths of the POSTs that were answered. No two have the same. */
  readonly posted: string[] = [];
  readonly #url: URL;
  readonly #agents: Agent[];
  readonly #pending = new Set<Promise<void>>();
  readonly #timer: NodeJS.Timeout;
  #answered = 0;
  #lost: string[] = [];

  constructor(clients: readonly SiteClient[], url: string, perSecond: number, keepAlive: boolean) {
    this.#url = new URL(url);
    this.#agents = clients.map((client) =>
      Object.assign(new Agent({ keepAlive }), { createConnection: () => client.connect(url) }),
    );
    const startMs = performance.now();
    let sent = 0;
    this.#timer = setInterval(() => {
      const due = Math.ceil(((performance.now() - startMs) / 1000) * perSecond);
      // A machine that cannot keep up leaves requests out, or it would never get to read the answers.
      for (sent = Math.max(sent, due - burstMax); sent < due; sent += 1) this.#ask(sent);
    }, 10);
  }

  /** The number of good answers since the last `take`. */
  get answered(): number {
    return this.#answered;
  }

  /** Waits for the requests that are under way, and returns the reason for each that was lost since the last call. */
  async take(): Promise<string[]> {
    await Promise.all(this.#pending);
    const lost = this.#lost;
    [this.#answered, this.#lost] = [0, []];
    return lost;
  }

  stop(): void {
    clearInterval(this.#timer);
    for (const agent of this.#agents) agent.destroy();
  }

  #ask(number: number): void {
    const { host } = this.#url;
    const isPost = Math.floor(number / this.#agents.length) % postEvery === 0;
    const path = `/${host}/${number}`;
    const agent = this.#agents[number % this.#agents.length];
    const lose = (reason: string) => void this.#lost.push(`${host}: ${reason}`);
    const call = request({ agent, host, path, method: isPost ? "POST" : "GET", timeout: answerMs });
    call.on("response", (answer) => {
      answer.resume().on("error", ({ message }) => lose(message));
      if (answer.statusCode !== 200) return lose(`status ${answer.statusCode}`);
      this.#answered += 1;
      if (isPost) this.posted.push(path);
    });
    call.on("timeout", () => call.destroy(new Error("no answer")));
    call.on("error", ({ message }) => lose(message)).end();
    const ended = new Promise<void>((resolve) => call.on("close", resolve));
    this.#pending.add(ended);
    void ended.then(() => this.#pending.delete(ended));
  }
}
