import type { Duplex } from "node:stream";
import { withDeadline } from "../../../base/async/deadline.ts";
import type { Clock } from "../../../base/clock.ts";
import { isClusterError } from "../../../base/errors.ts";
import { withPeriodicGc } from "../../../base/young-garbage.ts";
import type { ExecCommand } from "../../../gen/skep/ExecCommand.ts";
import { type Caller, callerNotes, callerProtocol } from "../model/caller.ts";
import { channelsOn, lostConnection, writeTo } from "../model/caller-channels.ts";

/** If the caller's manager has not answered by then, the leader relays the streams. */
const answerTimeoutMs = 2_000;
/** For this long afterwards, the leader relays for that manager without another attempt. */
const retryAfterMs = 5 * 60_000;

export interface ReachCallerDeps {
  /** Takes a caller of this daemon, if it is a manager. */
  readonly takeCaller: (key: string) => Caller | undefined;
  readonly channels: { dial(address: string, protocol: string): Duplex };
  readonly clock: Clock;
}

/** A caller whose streams bypass the leader. */
export interface ReachedCaller extends Caller {
  /** Ends the output, and resolves when the caller has got all of it. The exit code must not arrive earlier. */
  finish(): Promise<void>;
  /** Resolves if the connection is lost. */
  readonly lost: Promise<void>;
}

/**
 * Takes over the streams of a command's caller until `signal` aborts. Undefined if the leader must relay them.
 * `silentManagers` records the addresses that have lately not answered.
 */
export async function reachCaller(
  { callerKey, callerAddress }: Pick<ExecCommand, "callerKey" | "callerAddress">,
  { takeCaller, channels, clock }: ReachCallerDeps,
  silentManagers: Set<string>,
  signal: AbortSignal,
): Promise<ReachedCaller | undefined> {
  if (!callerKey) return undefined;
  const local = takeCaller(callerKey);
  if (local) return { ...local, finish: async () => {}, lost: new Promise(() => {}) };
  if (!callerAddress || silentManagers.has(callerAddress)) return undefined;
  let socket: Duplex | undefined;
  try {
    signal.throwIfAborted();
    socket = channels.dial(callerAddress, callerProtocol);
    signal.addEventListener("abort", () => socket?.destroy(), { once: true });
    return await withDeadline(clock, answerTimeoutMs, "a connection", greet(socket, callerKey));
  } catch (error) {
    socket?.destroy();
    // Other failures cost no wait, and may only mean that this caller has left.
    if (isClusterError(error, "DEADLINE_EXCEEDED")) {
      silentManagers.add(callerAddress);
      clock.setTimer(retryAfterMs, () => silentManagers.delete(callerAddress));
    }
    return undefined;
  }
}

async function greet(socket: Duplex, key: string): Promise<ReachedCaller> {
  const lost = new Promise<void>((resolve) => socket.once("close", () => resolve()));
  let onNote = (_text: string): void => {};
  const channels = channelsOn(socket, { onNote: (text) => onNote(text) });
  const untilNote = (expected: string) =>
    new Promise<void>((resolve, reject) => {
      onNote = (text) => (text === expected ? resolve() : void socket.destroy());
      void lost.then(() => reject(lostConnection()));
    });
  channels.note(key);
  await untilNote(callerNotes.accepted);
  const stdin = channels.open();
  const outputs = { stdout: channels.open(), stderr: channels.open() };
  return {
    stdin: withPeriodicGc<Buffer>(stdin),
    write: (name, chunk) => writeTo(outputs[name], chunk),
    finish() {
      for (const channel of Object.values(outputs)) channel.end();
      return untilNote(callerNotes.delivered);
    },
    lost,
  };
}
