import { errorMessage } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { Cluster } from "../../gen/skep/Cluster.ts";
import type { Worker } from "../../worker/worker.ts";
import type { MemberState } from "../state/member-file.ts";
import type { StateDir } from "../state/state-dir.ts";
import { neededFeatures } from "./needed-features.ts";

interface MemberRecordDeps {
  readonly stateDir: Pick<StateDir, "writeMember">;
  readonly log: Logger;
}

/** The persistent membership state of a running node. Every change is written to the member file. */
export class MemberRecord {
  readonly #deps: MemberRecordDeps;
  #state: MemberState;
  /** The last written features, joined by commas. Undefined forces the next write. */
  #writtenFeatures: string | undefined;

  constructor(state: MemberState, deps: MemberRecordDeps) {
    this.#state = state;
    this.#deps = deps;
  }

  get state(): MemberState {
    return this.#state;
  }

  get listenAddress(): string {
    return this.#state.listenAddress;
  }

  /** May change when the host's address changes. */
  get advertiseAddress(): string {
    return this.#state.advertiseAddress;
  }

  async change(change: Partial<MemberState>): Promise<void> {
    this.#state = { ...this.#state, ...change };
    await this.#deps.stateDir.writeMember(this.#state);
  }

  saveRelays(relays: readonly string[]): void {
    if (String(relays) === String(this.#state.relays ?? [])) return;
    this.change({ relays }).catch((error: unknown) => {
      this.#deps.log.warn({ err: errorMessage(error) }, "could not store this node's relays");
    });
  }

  /**
   * Stores the features that the node now depends on, so that a release without them refuses to start it.
   */
  saveFeatures(cluster: Cluster | undefined, worker: Worker): void {
    const features = neededFeatures(this.#state, cluster, worker.assigned());
    if (String(features) === this.#writtenFeatures) return;
    this.#writtenFeatures = String(features);
    this.change({ features }).catch((error: unknown) => {
      this.#writtenFeatures = undefined;
      const err = errorMessage(error);
      this.#deps.log.warn({ err }, "could not store the features that this node depends on");
    });
  }
}
