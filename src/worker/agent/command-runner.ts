import { retry } from "../../base/async/retry.ts";
import type { Clock } from "../../base/clock.ts";
import { errorMessage } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { NodeReportInput } from "../../gen/skep/NodeReport.ts";
import type { SessionMessage } from "../../gen/skep/SessionMessage.ts";
import type { ChannelPool } from "../../rpc/channel-pool.ts";
import type { NodeCommandHandlers } from "../../rpc/node-commands.ts";

const timeoutMs = 5_000;
const triesMax = 3;
const retryMs = 1_000;

export interface NodeCommandRunnerDeps {
  readonly channels: Pick<ChannelPool, "unary">;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Executes the leader's one-off commands (`orders` in session messages), and reports the results. */
export class NodeCommandRunner {
  readonly #handlers: NodeCommandHandlers;
  readonly #deps: NodeCommandRunnerDeps;
  #leader = "";
  /** The result of each open command, and whether reporting to the current leader has begun. */
  #commands = new Map<string, { readonly report: Promise<unknown>; isReported: boolean }>();

  constructor(handlers: NodeCommandHandlers, deps: NodeCommandRunnerDeps) {
    this.#handlers = handlers;
    this.#deps = deps;
  }

  connected(leaderAddress: string): void {
    this.#leader = leaderAddress;
    for (const command of this.#commands.values()) command.isReported = false;
  }

  /** Every session message repeats all open commands, but each command is executed only once. */
  handleMessage(message: SessionMessage): void {
    const before = this.#commands;
    this.#commands = new Map();
    for (const { kind, ...payloads } of message.orders) {
      const command = kind && payloads[kind];
      const handler = kind && this.#handlers[kind];
      if (!command || !handler) continue;
      const key = `${kind}/${command.id}`;
      const execution = before.get(key) ?? { report: handler(command as never), isReported: false };
      this.#commands.set(key, execution);
      if (execution.isReported) continue;
      execution.isReported = true;
      // Report at once that the command is in progress (`isAtWork`); the result follows.
      void this.#send({ orderId: command.id, isAtWork: true, [kind]: {} });
      void execution.report.then(
        (report) => this.#send({ orderId: command.id, [kind]: report }),
        (err: unknown) => this.#deps.log.warn({ err }, "could not carry out an order"),
      );
    }
  }

  async #send(report: NodeReportInput): Promise<void> {
    const { channels, clock, log } = this.#deps;
    const send = () => channels.unary(this.#leader, "Dispatcher", "Report", report, { timeoutMs });
    await retry(send, { attemptsMax: triesMax, clock, delayMs: retryMs }).catch((error: unknown) =>
      log.debug({ err: errorMessage(error) }, "could not report on an order"),
    );
  }
}
