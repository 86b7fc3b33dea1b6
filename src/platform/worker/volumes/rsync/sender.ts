import { pipeline } from "node:stream/promises";
import { type Clock, sleep } from "../../../../base/clock.ts";
import { failedPrecondition } from "../../../../base/errors.ts";
import { Jail } from "./jail.ts";
import { listScript } from "./listing.ts";
import { Messages } from "./messages.ts";
import { senderArguments, transportOf } from "./options.ts";

const heartbeatMs = 1_000;

export interface SendRequest {
  /** A pass lists the files first, and then runs rsync. */
  readonly step: "list" | "rsync";
  /** Whether programs may write to the source. */
  readonly isLive: boolean;
  /** The receiver's work folder, if rsync shall send only the changes that are listed there. */
  readonly changesFolder?: string | undefined;
  /** What the receiving rsync says. */
  readonly input: AsyncIterable<Buffer> | Iterable<Buffer>;
  /** Takes the output. An empty buffer means that the sender is at work. */
  readonly write: (data: Buffer) => Promise<void>;
  readonly signal: AbortSignal;
}

/** The source of a pass: a folder of this node or of another. */
export interface Sender {
  readonly isRemote: boolean;
  /** Resolves when all output is written. */
  send(request: SendRequest): Promise<void>;
}

/** Sends a folder of this node. `isRemote` says that the receiver is on another. */
export function folderSender(folder: string, clock: Clock, isRemote = false): Sender {
  return {
    isRemote,
    async send({ step, isLive, changesFolder, input, write, signal }) {
      signal.throwIfAborted();
      const messages = new Messages();
      const jail = new Jail({
        folder,
        access: "ro",
        workFolder: changesFolder ?? "",
        ...(step === "list"
          ? { script: listScript, args: [isLive ? "live" : "last"] }
          : { script: '/rsync "$@"', args: senderArguments(transportOf(isRemote, changesFolder)) }),
        onMessage: (line) => messages.add(line),
      });
      const kill = () => jail.kill();
      const ended = new AbortController();
      signal.addEventListener("abort", kill);
      // Both end with an error when the jail does, which its exit code explains.
      pipeline(input, jail.input).catch(() => {});
      sendHeartbeats(jail, write, clock, ended.signal).catch(() => {});
      try {
        for await (const data of jail.output) await write(data);
        // The receiver learns of files that could not be read, and decides whether the pass fails.
        const failure = messages.failure(await jail.ended, step === "rsync");
        if (failure !== undefined) throw failedPrecondition(failure);
      } catch (error) {
        throw signal.aborted ? signal.reason : error;
      } finally {
        ended.abort();
        signal.removeEventListener("abort", kill);
        kill();
        await jail.ended;
      }
    },
  };
}

async function sendHeartbeats(
  jail: Jail,
  write: SendRequest["write"],
  clock: Clock,
  signal: AbortSignal,
): Promise<void> {
  for (;;) {
    await sleep(clock, heartbeatMs, signal);
    if ((await jail.hasWorked()) && !signal.aborted) await write(Buffer.alloc(0));
  }
}
