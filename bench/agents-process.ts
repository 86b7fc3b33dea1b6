import { systemClock } from "../src/base/clock.ts";
import { isClusterError } from "../src/base/errors.ts";
import { joinCluster } from "../src/ca/node/ca-client.ts";
import type { TlsIdentity } from "../src/rpc/credentials.ts";
import { until } from "../test/support/until.ts";
import { realCounters } from "./metrics/real-counters.ts";
import { SimulatedAgent } from "./simulated-agent.ts";

// Runs many simulated agents in one process. Usage: agents-process ADDRESS TOKEN NAME, with an IPC channel to the
// parent.

/** Requests of the parent process. */
export type AgentsRequest =
  | { readonly kind: "join"; readonly count: number }
  | { readonly kind: "vanish"; readonly count: number }
  | { readonly kind: "metrics"; readonly isOn: boolean }
  | { readonly kind: "read-containers"; readonly pids: readonly number[] }
  | { readonly kind: "report" };

/** The answer to each request. */
export interface AgentsReport {
  readonly agents: number;
  readonly connected: number;
  /** Number of sessions that the remaining agents have opened since the start. */
  readonly sessions: number;
  readonly error?: string;
}

/**
 * Number of agents of this process that join at the same time. With more, its event loop would stall until the other
 * agents give up their connections, which cannot happen to agents on machines of their own.
 */
const joinsMax = 4;
const [address = "", token = "", name = ""] = process.argv.slice(2);
const agents: SimulatedAgent[] = [];
let made = 0;

process.on("message", (request: AgentsRequest) => void answer(request));
process.on("disconnect", () => process.exit());

async function answer(request: AgentsRequest): Promise<void> {
  let error: string | undefined;
  try {
    if (request.kind === "join") await join(request.count);
    else if (request.kind === "vanish") await vanish(request.count);
    else if (request.kind === "read-containers") {
      for (const agent of agents) agent.makeCounters = realCounters(request.pids);
    } else if (request.kind === "metrics") {
      for (const agent of agents) agent.sendsMetrics = request.isOn;
    }
  } catch (cause) {
    error = String(cause);
  }
  const report: AgentsReport = {
    agents: agents.length,
    connected: agents.filter(({ isConnected }) => isConnected).length,
    sessions: agents.reduce((sum, { sessions }) => sum + sessions, 0),
    ...(error === undefined ? {} : { error }),
  };
  process.send?.(report);
}

async function join(count: number): Promise<void> {
  let left = count;
  const work = async (): Promise<void> => {
    while (left > 0) {
      left -= 1;
      const identity = await joined();
      const agent = new SimulatedAgent(identity, address, `${name}-${made}`);
      made += 1;
      agent.start();
      agents.push(agent);
      await until("a session", 5 * 60_000, () => agent.sessions > 0, 20);
    }
  };
  await Promise.all(Array.from({ length: joinsMax }, work));
}

/** Joins the cluster, and tries again if the manager is overloaded. */
async function joined(): Promise<TlsIdentity> {
  for (let triesLeft = 10; ; triesLeft -= 1) {
    try {
      return await joinCluster({ address, token, availability: "ACTIVE" }, { clock: systemClock });
    } catch (error) {
      if (triesLeft === 0 || !isClusterError(error, "DEADLINE_EXCEEDED", "UNAVAILABLE"))
        throw error;
    }
  }
}

async function vanish(count: number): Promise<void> {
  await Promise.all(agents.splice(0, count).map((agent) => agent.vanish()));
}
