import { join } from "node:path";
import { newId } from "../../../src/base/ids.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { exitCodeOf } from "../../../src/cli/exit-code.ts";
import { HiddenValues } from "../../../src/cli/hidden-values.ts";
import { makeProgram } from "../../../src/cli/program.ts";
import { formatUserError, type Session } from "../../../src/cli/session.ts";
import { ApiClient } from "../../../src/client/connection/client.ts";
import type { ClusterInput } from "../../../src/gen/skep/Cluster.ts";
import { createControlApi } from "../../../src/manager/control/control-api.ts";
import { isReleaseInProgress } from "../../../src/model/releases.ts";
import { DeployQueue } from "../../../src/platform/deploys/manager/queue/deploy-queue.ts";
import { applyMove } from "../../../src/platform/deploys/manager/releases/apply-move.ts";
import { nextMove } from "../../../src/platform/deploys/manager/releases/next-move.ts";
import { TimeSeriesRecorder } from "../../../src/platform/monitoring/manager/history/time-series/time-series-recorder.ts";
import { ClusterMetrics } from "../../../src/platform/monitoring/manager/metrics/cluster-metrics.ts";
import { createControl } from "../../../src/platform/wiring/manager/control/all-methods.ts";
import { releaseWrites } from "../../../src/platform/wiring/manager/control/release-writes.ts";
import { RestApp } from "../../../src/rest/app.ts";
import type { Backend } from "../../../src/rest/backend.ts";
import { RestServer } from "../../../src/rest/server.ts";
import type { Transaction } from "../../../src/store/store-view.ts";
import { aCluster, aNode } from "../fakes/builders.ts";
import { FakeBackend } from "../fakes/fake-backend.ts";
import { FakeClock } from "../fakes/fake-clock.ts";
import { createMemoryStore, type MemoryStore } from "../fakes/memory-proposer.ts";
import { aSession, silence } from "../fakes/session.ts";
import { tempFolder } from "../folders.ts";
import { loneRecord } from "../history/made-up-days.ts";
import { seededRandom } from "../seeded-random.ts";

/** The result of a command line. */
export interface CommandOutcome {
  readonly exitCode: number;
  readonly output: string;
  /** API calls that may have changed something. */
  readonly writes: readonly string[];
  /** The paths of the streams that it has read, such as logs, with their queries. */
  readonly streams: readonly string[];
}

/**
 * The REST server with the real control API and a store in memory, in this process. It refuses the same requests as a
 * manager. The fake backend replaces the node itself (images, joining a swarm).
 */
export class ControlDaemon {
  readonly memory: MemoryStore;
  readonly backend: FakeBackend;
  /** The real control API with the fake node. */
  readonly served: Backend;
  /** Takes readings into a record in memory. */
  readonly curves: TimeSeriesRecorder;
  readonly metrics: ClusterMetrics;
  readonly #folder = tempFolder("control");
  readonly #server: RestServer;

  private constructor(clock: FakeClock) {
    const random = seededRandom(1);
    const deps = { clock, random, log: silentLogger };
    this.memory = createMemoryStore(clock);
    this.backend = new FakeBackend(deps);
    const { store } = this.memory;
    this.metrics = new ClusterMetrics({ store, clock });
    const timeSeries = loneRecord(undefined, () => clock.now());
    this.curves = new TimeSeriesRecorder({ ...deps, history: timeSeries });
    const deployQueue = new DeployQueue({ store, clock });
    const methods = createControl({
      timeSeries,
      store,
      leader: () => ({ metrics: this.metrics, deployQueue }),
      readBarrier: async () => {},
      clock,
      random,
    });
    const cluster = createControlApi({
      local: () => methods,
      leaderAddress: () => undefined,
      store,
      channels: {
        unary: async () => {
          throw new Error("there is no other manager");
        },
      },
      clock,
      random,
    });
    // `stack deploy` waits until its services are written. Other releases stay as the test has left them.
    const context = { writes: releaseWrites(), newId: () => newId(random) };
    const advance = (tx: Transaction) => {
      for (const release of [...tx.all("release")].filter(isReleaseInProgress)) {
        const move = release.isTransient && nextMove(release, tx, clock.now());
        if (move && move.kind !== "wait")
          applyMove(tx, release, move, { ...context, nowMs: clock.now() });
      }
    };
    store.subscribe(() => {
      if ([...store.view().all("release")].some(({ isTransient }) => isTransient))
        queueMicrotask(() => void store.update(advance));
    });
    const backend = { cluster, node: this.backend.node };
    this.served = backend;
    this.#server = new RestServer({ app: new RestApp({ backend, ...deps }), ...deps });
  }

  /** Starts a single manager. */
  static async start(cluster: ClusterInput = {}): Promise<ControlDaemon> {
    const daemon = new ControlDaemon(new FakeClock());
    daemon.memory.seed("cluster", aCluster(cluster));
    // Without the report of its proxy, a first route would wait for the fake clock.
    const description = { ...aNode().description, proxy: { ports: [80, 443] } };
    daemon.memory.seed("node", aNode({ id: "nodeabcdefghijklmnopqrstu", description }));
    await daemon.#server.listen({ kind: "unix", path: join(daemon.#folder, "s") });
    return daemon;
  }

  async stop(): Promise<void> {
    await this.#server.stop(0);
  }

  get address(): string {
    return `unix://${join(this.#folder, "s")}`;
  }

  /** Runs skep in this process. */
  async skep(...argv: readonly string[]): Promise<CommandOutcome> {
    const printed: string[] = [];
    const print = (text: string): void => void printed.push(text);
    const client = new ListeningClient(this.address);
    const { writes, streams } = client;
    const hidden = new HiddenValues();
    const program = await makeProgram(argv, () => hidden.wrapSession(this.#session(print, client)));
    silence(program, print);
    try {
      await program.parseAsync([...argv], { from: "user" });
      return { exitCode: 0, output: printed.join("\n"), writes, streams };
    } catch (error) {
      print(hidden.redact(formatUserError(error)));
      return { exitCode: exitCodeOf(error), output: printed.join("\n"), writes, streams };
    }
  }

  #session(print: (text: string) => void, client: ApiClient): Session {
    return aSession({
      client,
      print,
      warn: (text) => print(`WARNING: ${text}`),
      now: () => this.memory.clock.now(),
    });
  }
}

class ListeningClient extends ApiClient {
  readonly writes: string[] = [];
  readonly streams: string[] = [];

  override stream(...args: Parameters<ApiClient["stream"]>): ReturnType<ApiClient["stream"]> {
    this.streams.push(`${args[1]} ${JSON.stringify(args[2]?.query)}`);
    return super.stream(...args);
  }

  override async post<T>(...args: Parameters<ApiClient["post"]>): Promise<T> {
    this.writes.push(args[0]);
    return await super.post<T>(...args);
  }
}
