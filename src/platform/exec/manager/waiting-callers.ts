import type { Duplex } from "node:stream";
import type { Clock } from "../../../base/clock.ts";
import { newId } from "../../../base/ids.ts";
import type { Random } from "../../../base/random.ts";
import { type Caller, callerNotes } from "../model/caller.ts";
import { channelsOn, writeTo } from "../model/caller-channels.ts";

/** A connection that has named no caller by then is closed. */
const keyTimeoutMs = 5_000;

/**
 * The callers on this manager whose commands are about to start. The command's node may take over a caller's streams,
 * in this process or on a connection of its own. The start, signals and the exit code still pass through the leader.
 */
export class WaitingCallers {
  readonly #deps: { readonly clock: Clock; readonly random: Random };
  readonly #byKey = new Map<string, Caller>();

  constructor(deps: { readonly clock: Clock; readonly random: Random }) {
    this.#deps = deps;
  }

  /** Returns a key, which only the leader and the command's node learn. `take` it back once the command has started. */
  offer(caller: Caller): string {
    const key = newId(this.#deps.random);
    this.#byKey.set(key, caller);
    return key;
  }

  /** Removes an offer. Undefined if it has been taken, or was made on another manager. */
  take(key: string): Caller | undefined {
    const caller = this.#byKey.get(key);
    this.#byKey.delete(key);
    return caller;
  }

  /** Serves a node's connection for `callerProtocol`. Any failure closes it, and the node then ends the command. */
  serve(socket: Duplex): void {
    const close = (): void => void socket.destroy();
    const timer = this.#deps.clock.setTimer(keyTimeoutMs, close);
    socket.once("close", () => timer.cancel());
    let caller: Caller | undefined;
    const opened: Duplex[] = [];
    const channels = channelsOn(socket, {
      onNote: (key) => {
        if (caller !== undefined) return close();
        caller = this.take(key);
        if (caller === undefined) return close();
        timer.cancel();
        channels.note(callerNotes.accepted);
      },
      onChannel(channel) {
        if (caller === undefined || opened.push(channel) > 3) return close();
        const [stdin, stdout, stderr] = opened;
        if (!stdin || !stdout || !stderr) return;
        // The node takes a closed channel for the end of the input, so a failure must leave it open.
        copyInput(caller, stdin).catch(() => {});
        const outputs = [
          copyOutput(stdout, "stdout", caller),
          copyOutput(stderr, "stderr", caller),
        ];
        Promise.all(outputs).then(() => channels.note(callerNotes.delivered), close);
      },
    });
  }
}

async function copyInput({ stdin }: Caller, channel: Duplex): Promise<void> {
  if (stdin === undefined) return;
  for await (const chunk of stdin) await writeTo(channel, chunk);
  channel.end();
}

async function copyOutput(
  channel: AsyncIterable<Buffer>,
  name: "stdout" | "stderr",
  caller: Caller,
): Promise<void> {
  for await (const chunk of channel) await caller.write(name, chunk);
}
