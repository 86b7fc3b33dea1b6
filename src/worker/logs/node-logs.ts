import { join } from "node:path";
import type { NodeDescription } from "../../gen/skep/NodeDescription.ts";
import type { SessionMessage } from "../../gen/skep/SessionMessage.ts";
import type { LogOwner } from "../../model/log-selector.ts";
import { LogCollection } from "../../platform/worker/collector/log-collection.ts";
import {
  type LogSourcesDeps,
  NodeLogSources,
} from "../../platform/worker/collector/log-sources.ts";
import { KeptLogs } from "./kept-logs.ts";
import { LogPublisher, type LogPublisherDeps } from "./log-publisher.ts";

export type NodeLogsDeps = Omit<LogPublisherDeps & LogSourcesDeps, "keptLogs"> & {
  readonly stateDir: string;
  readonly describe: () => NodeDescription;
  readonly describeAgain: () => void;
};

/** Creates and connects all that a node does with the logs of its tasks. */
export class NodeLogs {
  readonly publisher: LogPublisher;
  readonly #kept: KeptLogs;
  readonly #collection: LogCollection;

  constructor(deps: NodeLogsDeps) {
    const keptLogs = new KeptLogs(join(deps.stateDir, "logs"), deps);
    this.#kept = keptLogs;
    this.publisher = new LogPublisher({
      ...deps,
      keptLogs,
      log: deps.log.child({ module: "log-publisher" }),
    });
    this.#collection = new LogCollection(join(deps.stateDir, "log-collector.json"), {
      sources: new NodeLogSources({ ...deps, keptLogs }),
      hostname: () => deps.describe().hostname,
      onFault: deps.describeAgain,
      clock: deps.clock,
      log: deps.log.child({ module: "log-collector" }),
    });
  }

  async start(): Promise<void> {
    this.publisher.start();
    await this.#collection.load();
  }

  /** Call it when the node has taken over its tasks. Before that, their logs would look like those of removed ones. */
  resume(): void {
    this.#collection.resume(this.#kept.list());
  }

  follow({ logCollector }: SessionMessage): void {
    this.#collection.follow(logCollector ?? undefined);
  }

  describe(): Pick<NodeDescription, "logCollectorFault"> {
    const { fault } = this.#collection;
    return fault === "" ? {} : { logCollectorFault: fault };
  }

  /** Keeps the log at `path`, whose container is about to be removed. */
  async keep(owner: LogOwner, path: string): Promise<void> {
    await Promise.all([this.#collection.remember(), this.#kept.keep(owner, path)]);
  }

  async stop(): Promise<void> {
    await this.#collection.stop();
    await this.publisher.stop();
  }
}
