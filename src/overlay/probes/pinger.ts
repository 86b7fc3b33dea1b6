import type { Clock, Timer } from "../../base/clock.ts";
import type { EchoSocket } from "../../base/kernel/echo-socket.ts";

const pollMs = 20;
/** For how many polls in a row unread packets postpone timeouts. Under a flood of ICMP, the socket is never drained. */
const backlogPollsMax = 20;

interface Pending {
  readonly sentMs: number;
  readonly deadlineMs: number;
  readonly resolve: (roundTripMs: number | undefined) => void;
}

/** Matches the replies of a socket with its requests. It reads the socket only while a request is unanswered. */
export class Pinger {
  readonly #socket: Pick<EchoSocket, "send" | "read">;
  readonly #clock: Clock;
  readonly #pending = new Map<number, Pending>();
  #sequence = 0;
  #backlogPolls = 0;
  #timer: Timer | undefined;

  constructor(socket: Pick<EchoSocket, "send" | "read">, clock: Clock) {
    this.#socket = socket;
    this.#clock = clock;
  }

  /** Resolves with the time of the round trip in milliseconds, or with undefined if no reply comes in time. */
  async echo(ip: string, packetBytes: number, timeoutMs: number): Promise<number | undefined> {
    this.#sequence = (this.#sequence + 1) & 0xffff;
    const sentMs = this.#socket.send(ip, this.#sequence, packetBytes);
    if (sentMs === undefined) return undefined;
    const deadlineMs = this.#clock.monotonic() + timeoutMs;
    this.#schedule();
    return await new Promise((resolve) => {
      this.#pending.set(this.#sequence, { sentMs, deadlineMs, resolve });
    });
  }

  #schedule(): void {
    this.#timer ??= this.#clock.setTimer(pollMs, () => this.#poll());
  }

  // Read all replies before checking deadlines, so that a stall of this process does not count as packet loss.
  #poll(): void {
    const nowMs = this.#clock.monotonic();
    const { replies, isDrained } = this.#socket.read();
    for (const { sequence, arrivalMs } of replies) {
      const request = this.#pending.get(sequence);
      request?.resolve(Math.max(0, arrivalMs - request.sentMs));
      this.#pending.delete(sequence);
    }
    this.#backlogPolls = isDrained ? 0 : this.#backlogPolls + 1;
    const mayHaveUnreadReply = !isDrained && this.#backlogPolls <= backlogPollsMax;
    for (const [sequence, { deadlineMs, resolve }] of this.#pending) {
      if (nowMs < deadlineMs || mayHaveUnreadReply) continue;
      resolve(undefined);
      this.#pending.delete(sequence);
    }
    this.#timer = undefined;
    if (this.#pending.size > 0) this.#schedule();
  }
}
