import { pipeline } from "node:stream/promises";
import { type Clock, sleep } from "../../../../base/clock.ts";
import { failedPrecondition } from "../../../../base/errors.ts";
import { Jail } from "./jail.ts";
import { listScript } from "./listing.ts";
import { RsyncErrors } from "./messages.ts";
import { senderArguments, transportOf } from "./options.ts";
import type { Launch } from "./standby.ts";

const heartbeatMs = 1_000;

export interface SendRequest {
  /** A pass lists the files first, and then runs rsync. */
  readonly step: "list" | "rsync";
  /** Whether programs may write to the source. */
  readonly isLive: boolean;
  /** The receiver's work folder, if rsync should send only the changes listed there. */
  readonly changesFolder?: string | undefined;
  /** The protocol stream from the receiving rsync. */
  readonly input: AsyncIterable<Buffer> | Iterable<Buffer>;
  /** Receives the sender's output. An empty buffer is a heartbeat. */
  readonly write: (data: Buffer) => Promise<void>;
  /** Starts the sender's programs, if they run on this node. */
  readonly launch?: Launch | undefined;
  readonly signal: AbortSignal;
}

/** The source of an rsync pass: a local folder, or one on another node. */
export interface Sender {
  readonly isRemote: boolean;
  /** Resolves when all output is written. */
  send(request: SendRequest): Promise<void>;
}

/** Sends a local folder. `isRemote` means that the receiver is on another node. */
export function folderSender(folder: string, clock: Clock, isRemote = false): Sender {
  return {
    isRemote,
    async send({ step, isLive, changesFolder, input, write, launch, signal }) {
      signal.throwIfAborted();
      const messages = new RsyncErrors();
      const jail = new Jail({
        folder,
        access: "ro",
        launch,
        workFolder: changesFolder ?? "",
        ...(step === "list"
          ? { script: listScript, args: [isLive ? "live" : "last"] }
          : { script: '/rsync "$@"', args: senderArguments(transportOf(isRemote, changesFolder)) }),
        onMessage: (line) => messages.add(line),
      });
      const kill = () => jail.kill();
      const ended = new AbortController();
      signal.addEventListener("abort", kill);
      // Both reject when the jail exits. The errors are ignored, since the exit code gives the real cause.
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
    if ((await jail.hasMadeProgress()) && !signal.aborted) await write(Buffer.alloc(0));
  }
}
