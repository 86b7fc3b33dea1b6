import { pollDelayMs } from "../../base/async/poll-delay.ts";
import { type Clock, sleep } from "../../base/clock.ts";
import { errorMessage } from "../../base/errors.ts";
import { formatHostPort } from "../../base/ip.ts";
import type { Logger } from "../../base/log.ts";
import { type Random, randomSample } from "../../base/random.ts";
import { findClockRefusal } from "../../ca/node/clock-refusal.ts";
import type { Node } from "../../gen/skep/Node.ts";
import { changeNode } from "../../manager/common/change-node.ts";
import { workerImagePort } from "../../model/defaults.ts";
import type { HostProblem } from "../../network/firewall/describe-refusal.ts";
import type { TlsIdentity } from "../../rpc/credentials.ts";
import type { Store } from "../../store/store.ts";

const checkMs = 15_000;
/** One check asks at most this many nodes, which are chosen at random. */
const askedMax = 8;

export interface ClockCheckDeps {
  readonly node: {
    readonly state: { readonly nodeId: string; readonly advertiseAddress: string };
    identity(): TlsIdentity;
    /** The "host:port" of the managers. */
    managers(): readonly string[];
    worker(): { readonly hasSession: boolean } | undefined;
    manager(): { readonly store: Pick<Store, "view" | "update"> } | undefined;
  };
  readonly stopping: AbortSignal;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/**
 * Finds out whether a wrong clock keeps nodes apart, which a failed TLS handshake does not tell (decision 0233). A node
 * without a session asks the managers. The leader asks the nodes that are down although their hosts answer.
 */
export class ClockCheck {
  readonly #deps: ClockCheckDeps;
  #refusals: readonly string[] = [];

  constructor(deps: ClockCheckDeps) {
    this.#deps = deps;
  }

  /** Why this node and a manager refuse each other; undefined unless the last check found the clocks to be the cause. */
  get refusal(): string | undefined {
    return this.#deps.node.worker()?.hasSession ? undefined : this.#refusals[0];
  }

  problems(): HostProblem[] {
    const [problem, remedy = ""] = this.refusal?.split("; ") ?? [];
    const effect = "This node gets no changes, and counts as down.";
    return problem === undefined ? [] : [{ problem, effect, remedy }];
  }

  /** Checks until the node stops. Never rejects. */
  async run(): Promise<void> {
    const { stopping, clock, log } = this.#deps;
    for (;;) {
      await sleep(clock, pollDelayMs(clock, checkMs), stopping).catch(() => {});
      if (stopping.aborted) return;
      await Promise.all([this.#askManagers(), this.#askDownNodes()]).catch((error: unknown) =>
        log.debug({ err: errorMessage(error) }, "could not compare the clocks of other nodes"),
      );
    }
  }

  async #askManagers(): Promise<void> {
    const { node, random, log } = this.#deps;
    const others = node.worker()?.hasSession
      ? []
      : node.managers().filter((address) => address !== node.state.advertiseAddress);
    const asked = randomSample(random, others, askedMax);
    const found = await Promise.all(
      asked.map((address) => this.#ask("this node", `the manager at ${address}`, address)),
    );
    const refusals = found.filter((text) => text !== undefined);
    if (this.#refusals.length === 0 && refusals.length > 0)
      log.error({ reason: refusals[0] }, "this node cannot connect because of a clock");
    this.#refusals = refusals;
  }

  async #askDownNodes(): Promise<void> {
    const { node, random } = this.#deps;
    const store = node.manager()?.store;
    if (!store?.view().get("node", node.state.nodeId)?.managerStatus?.leader) return;
    const down = [...store.view().all("node")].filter(({ status }) => status?.hostAnswers);
    const update = async ({ id, status, managerStatus }: Node): Promise<void> => {
      const address = managerStatus?.addr || formatHostPort(status?.addr ?? "", workerImagePort);
      const refusal = await this.#ask("the leader", "that node", address);
      // The text has the times of the check, so it is written only once.
      if ((refusal === undefined) === (status?.clockRefusal === undefined)) return;
      await store.update((tx) => changeNode(tx, id, (one) => withClockRefusal(one, refusal)));
    };
    await Promise.all(randomSample(random, down, askedMax).map(update));
  }

  #ask(ownName: string, name: string, address: string): Promise<string | undefined> {
    const { node, clock, stopping: signal } = this.#deps;
    const own = { ...node.identity(), name: ownName };
    return findClockRefusal(own, { name, address }, { clock, signal });
  }
}

function withClockRefusal(node: Node, clockRefusal: string | undefined): Node {
  if (!node.status?.hostAnswers) return node;
  const { clockRefusal: _, ...status } = node.status;
  return { ...node, status: { ...status, ...(clockRefusal !== undefined && { clockRefusal }) } };
}
