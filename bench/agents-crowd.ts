import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import type { TestHost } from "../test/support/cluster/test-hosts.ts";
import type { AgentsReport, AgentsRequest } from "./agents-process.ts";
import { programPath } from "./member-process.ts";

const agentsPerProcess = 500;

/** The processes that run the simulated agents. */
export class Crowd {
  readonly #children: readonly ChildProcess[];

  constructor(host: TestHost, manager: string, token: string, count: number) {
    const size = Math.ceil(count / agentsPerProcess);
    this.#children = Array.from({ length: size }, (_, at) => {
      const args = [programPath("agents-process"), manager, token, `agent-${at}`];
      return host.spawn(process.execPath, args, { stdio: ["ignore", "inherit", "inherit", "ipc"] });
    });
  }

  /** The id of the first process. */
  get pid(): number | undefined {
    return this.#children[0]?.pid;
  }

  get pids(): readonly number[] {
    return this.#children.flatMap(({ pid }) => pid ?? []);
  }

  get size(): number {
    return this.#children.length;
  }

  /** Sends a request to each process and adds up the answers. */
  async ask(request: () => AgentsRequest): Promise<AgentsReport> {
    const reports = await Promise.all(
      this.#children.map(async (child): Promise<AgentsReport> => {
        child.send(request());
        const [report] = (await once(child, "message")) as [AgentsReport];
        if (report.error !== undefined) throw new Error(`an agent could not join: ${report.error}`);
        return report;
      }),
    );
    const sum = (of: (report: AgentsReport) => number): number =>
      reports.reduce((total, report) => total + of(report), 0);
    return {
      agents: sum(({ agents }) => agents),
      connected: sum(({ connected }) => connected),
      sessions: sum(({ sessions }) => sessions),
    };
  }

  stop(): void {
    for (const child of this.#children) child.disconnect();
  }
}
