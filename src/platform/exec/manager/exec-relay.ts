import { untilAborted } from "../../../base/async/deadline.ts";
import type { Clock } from "../../../base/clock.ts";
import { ClusterError, failedPrecondition } from "../../../base/errors.ts";
import { newId } from "../../../base/ids.ts";
import type { Random } from "../../../base/random.ts";
import { countGarbage } from "../../../base/young-garbage.ts";
import type { ExecCommand } from "../../../gen/skep/ExecCommand.ts";
import type { ExecInput, ExecInputInput } from "../../../gen/skep/ExecInput.ts";
import type { ExecOutput } from "../../../gen/skep/ExecOutput.ts";
import type { MessageSink } from "../../../rpc/call.ts";
import type { Store } from "../../../store/store.ts";
import { resolveExecTarget } from "./exec-target.ts";

/** How long a node may take to fetch a command. */
const takeTimeoutMs = 15_000;
/** The maximum number of concurrent commands. */
const commandsMax = 256;

export interface ExecRelayDeps {
  readonly store: Pick<Store, "view">;
  readonly clock: Clock;
  readonly random: Random;
}

interface RelayedCommand {
  readonly command: ExecCommand;
  readonly nodeId: string;
  readonly nodeName: string;
  readonly toCaller: MessageSink<ExecOutput>;
  /** Absent until the node has taken the command. */
  toNode?: MessageSink<ExecInputInput>;
  /** Aborted when the command ends. If the reason is a ClusterError, it is thrown to the caller. */
  readonly ended: AbortController;
}

/**
 * Runs on the leader and relays exec streams between the calling manager and the task's node. Nothing is buffered, so a
 * slow reader applies backpressure to the writer.
 */
export class ExecRelay {
  readonly #deps: ExecRelayDeps;
  readonly #wakeSession: (nodeId: string) => void;
  readonly #commands = new Map<string, RelayedCommand>();

  constructor(deps: ExecRelayDeps, wakeSession: (nodeId: string) => void) {
    this.#deps = deps;
    this.#wakeSession = wakeSession;
  }

  /** Ends all commands. */
  stop(): void {
    for (const relayed of this.#commands.values()) fail(relayed, "the leader changed");
  }

  /** Offers the command to the task's node, and resolves when it has exited or `signal` is aborted. */
  async run(
    request: ExecCommand,
    toCaller: MessageSink<ExecOutput>,
    signal: AbortSignal,
  ): Promise<void> {
    const { store, clock, random } = this.#deps;
    const { nodeId, command } = resolveExecTarget(store.view(), request);
    if (this.#commands.size >= commandsMax) {
      const text = `${commandsMax} commands run in tasks already; end one of them first`;
      throw new ClusterError("RESOURCE_EXHAUSTED", text);
    }
    const node = store.view().get("node", nodeId);
    const nodeName = node?.description?.hostname ?? nodeId;
    if (node?.status?.state === "DOWN") {
      const text = `node ${nodeName} is down, so nothing can be run there; see "skep status"`;
      throw failedPrecondition(text);
    }
    const relayed: RelayedCommand = {
      command,
      nodeId,
      nodeName,
      toCaller,
      ended: new AbortController(),
    };
    const id = newId(random);
    this.#commands.set(id, relayed);
    this.#wakeSession(nodeId);
    const timer = clock.setTimer(takeTimeoutMs, () => {
      if (relayed.toNode !== undefined) return;
      fail(relayed, `node ${nodeName} does not answer`);
    });
    await firstAbort(signal, relayed.ended.signal);
    timer.cancel();
    this.#commands.delete(id);
    relayed.ended.abort();
    if (relayed.ended.signal.reason instanceof ClusterError) throw relayed.ended.signal.reason;
  }

  /** Sends SIGINT to the command of a one-off task. Returns false if its node has not taken the command. */
  interrupt(taskId: string): boolean {
    for (const [execId, { command, toNode }] of this.#commands) {
      if (command.taskId !== taskId || toNode === undefined) continue;
      toNode.write({ execId, interrupt: true }).catch(() => {}); // The command has ended.
      return true;
    }
    return false;
  }

  /** The part of the node's session message that offers it commands; empty if there are none. */
  offersFor(nodeId: string): { execIds?: string[] } {
    const execIds = [...this.#commands]
      .filter(([, relayed]) => relayed.nodeId === nodeId && relayed.toNode === undefined)
      .map(([id]) => id);
    return execIds.length === 0 ? {} : { execIds };
  }

  /**
   * Whether the node has a `service debug` session with this image. The node may pull the image only during the
   * session.
   */
  debugsWith(nodeId: string, image: string): boolean {
    return [...this.#commands.values()].some(
      (relayed) => relayed.nodeId === nodeId && relayed.command.debug?.image === image,
    );
  }

  /** Sends the node a command and then its input. A command can be taken once, so it never runs twice. */
  async take(
    nodeId: string,
    id: string,
    toNode: MessageSink<ExecInputInput>,
    signal: AbortSignal,
  ): Promise<void> {
    const relayed = this.#commands.get(id);
    if (relayed?.nodeId !== nodeId || relayed.toNode !== undefined) throw unknownCommandError(id);
    relayed.toNode = toNode;
    try {
      await toNode.write({ command: relayed.command });
      await firstAbort(signal, relayed.ended.signal);
    } finally {
      // This is a no-op if the command has already ended normally.
      fail(relayed, `the connection to node ${relayed.nodeName} was lost`);
    }
  }

  /** Forwards a caller's input to the node. */
  async input(messages: AsyncIterable<ExecInput>): Promise<void> {
    for await (const message of messages) {
      const relayed = this.#commands.get(message.execId);
      if (relayed?.toNode === undefined) throw unknownCommandError(message.execId);
      await relayed.toNode.write(message);
      countGarbage(message.stdin.length);
    }
  }

  /**
   * Forwards a node's output to the caller. Returns as soon as the command ends, even if the node is sending nothing.
   * Closing this stream notifies a node whose input stream is stalled because the process is not reading stdin.
   */
  async output(nodeId: string, messages: AsyncIterable<ExecOutput>): Promise<void> {
    const iterator = messages[Symbol.asyncIterator]();
    let next = await iterator.next();
    if (next.done === true) return;
    const relayed = this.#commands.get(next.value.execId);
    if (relayed?.nodeId !== nodeId) throw unknownCommandError(next.value.execId);
    const { ended, toCaller } = relayed;
    try {
      while (next.done !== true) {
        await toCaller.write(next.value);
        countGarbage(next.value.stdout.length + next.value.stderr.length);
        if (ended.signal.aborted) return;
        next = await untilAborted(iterator.next(), ended.signal);
      }
      ended.abort();
    } catch {
      fail(relayed, `the connection to node ${relayed.nodeName} was lost`);
    }
  }
}

/** Has no effect on a command that has ended. */
function fail({ ended, toNode }: RelayedCommand, reason: string): void {
  // `sent` tells the caller whether the command may have reached the node.
  const details = { sent: toNode === undefined ? "no" : "unknown" };
  ended.abort(new ClusterError("UNAVAILABLE", reason, { details }));
}

function unknownCommandError(id: string): ClusterError {
  return new ClusterError("NOT_FOUND", `command ${id} has ended, or belongs to another caller`);
}

function firstAbort(...signals: AbortSignal[]): Promise<unknown> {
  return new Promise((done) => {
    for (const signal of signals) {
      if (signal.aborted) done(undefined);
      else signal.addEventListener("abort", done, { once: true });
    }
  });
}
