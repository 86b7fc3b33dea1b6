import { randomUUID } from "node:crypto";
import type { QueueJson } from "../../api/wire/deploy-queue.ts";
import { clientName } from "../../client/connection/client-name.ts";
import { hasReason } from "../../client/routes/api-error.ts";
import { pause, repeatUntil } from "../pause.ts";
import { checkoutDigest } from "../project/git-commit.ts";
import { withRetry } from "../retry-request.ts";
import { Interrupted, notice, type OperationSession } from "../session.ts";

const pollMs = 500;
const renewMs = 2_000;
/** A ticket that cannot be given up in this time runs out by itself. */
const leaveMsMax = 3_000;
const waitMsMax = 3_600_000;

export interface QueueOptions {
  /** False takes no ticket, and so waits only for a release in progress. */
  readonly queue?: boolean | undefined;
  readonly quiet?: boolean | undefined;
  /** The checkout that the deploy reads at its turn. */
  readonly folder?: string | undefined;
}

/** The numbers of the stack's newest release, and of the newest that had ended, when a deploy took its ticket. */
export interface ReleasesAtStart {
  readonly newest: number;
  readonly ended: number;
}

export interface Turn<Session> {
  /** The session for the work. While it asks the user a question, later deploys may go ahead. */
  readonly session: Session;
  readonly hasWaited: boolean;
  /** Undefined if the cluster has no queue. */
  readonly releasesAtStart: ReleasesAtStart | undefined;
  /** Lets the next deploy go on, which otherwise happens when the work ends. */
  readonly leave: () => void;
  /** For a release's request, which gives up the ticket. Call `submitted` once the leader has accepted it. */
  readonly ticket: string;
  readonly submitted: () => void;
}

/**
 * Runs `work` when the earlier deploys of the stack have ended, and again if a release has begun in between. `work` must
 * read the stack's state itself.
 */
export async function inTurn<Session extends OperationSession, T>(
  session: Session,
  stack: string,
  options: QueueOptions,
  work: (turn: Turn<Session>) => Promise<T>,
): Promise<T> {
  const ticket = new Ticket(session, stack, options.queue === false ? "" : randomUUID());
  const untilMs = session.now() + waitMsMax;
  let hasWaited = false;
  try {
    for (;;) {
      hasWaited = (await awaitTurn(session, ticket, options, untilMs)) || hasWaited;
      ticket.keepRenewing();
      try {
        return await work({
          session: ticket.yieldingWhileAsking(session),
          hasWaited,
          releasesAtStart: ticket.releasesAtStart,
          leave: () => void ticket.leave(),
          ticket: ticket.id,
          submitted: () => ticket.noteGivenUp(),
        });
      } catch (error) {
        const canWait = ticket.hasQueue && session.now() < untilMs;
        if (!hasReason(error, "stack-busy") || !canWait) throw error;
        ticket.waitsForTransient = true;
      }
    }
  } finally {
    await ticket.leave();
  }
}

/** For whom a deploy waits; undefined at its turn. */
export function waitingText(
  stack: string,
  { Ahead, Release }: Pick<QueueJson, "Ahead" | "Release">,
): string | undefined {
  if (Release === undefined && Ahead.length === 0) return undefined;
  const [first, ...rest] = Release === undefined ? Ahead : [Release.User, ...Ahead];
  const what = Release && !Release.Transient ? `release ${Release.Number}` : "a deploy";
  const deploys = rest.length === 1 ? "1 more deploy" : `${rest.length} more deploys`;
  const more = rest.length > 0 ? `, and ${deploys} by ${[...new Set(rest)].join(", ")}` : "";
  return `${what} of stack ${stack} by ${first}${more}`;
}

// Resolves with whether there was somebody to wait for.
async function awaitTurn(
  session: OperationSession,
  ticket: Ticket,
  { quiet, folder }: QueueOptions,
  untilMs: number,
): Promise<boolean> {
  const { stack } = ticket;
  const readCheckout = async () => (folder === undefined ? "" : await checkoutDigest(folder));
  let [shown, checkout] = ["", ""];
  for (;;) {
    // A cluster that is unreachable from the start is reported at once.
    const queue = await (shown === "" ? ticket.renew() : withRetry(session, () => ticket.renew()));
    const text = waitingText(stack, queue);
    if (text === undefined) break;
    if (shown === "") checkout = await readCheckout();
    if (text !== shown && !quiet)
      session.emit(notice(`Waiting for ${text}${hintFor(stack, queue)}`));
    shown = text;
    if (session.now() > untilMs)
      throw new Error(
        `nothing was deployed after an hour of waiting for ${text}${hintFor(stack, queue)}`,
      );
    if (!(await pause(session.interrupted, pollMs)))
      throw new Interrupted("interrupted: nothing was deployed");
  }
  // The compose files were read at the start, and must not be mixed with later sources.
  if (shown !== "" && checkout !== (await readCheckout()))
    throw new Error(
      `the checkout in ${folder} has changed while this deploy waited, so nothing was deployed; run the command again to deploy it as it is now`,
    );
  return shown !== "";
}

function hintFor(stack: string, { Release }: QueueJson): string {
  if (Release === undefined) return "; --no-queue goes ahead";
  if (Release.Transient) return "";
  return `; \`skep stack rollback ${stack} --cancel ${Release.Number}\` undoes that release`;
}

/** A client's place in the queue. With the ID "" it has none. */
class Ticket {
  readonly stack: string;
  readonly id: string;
  /** False once the daemon or its leader has turned out to be of the previous release. */
  hasQueue = true;
  waitsForTransient = false;
  releasesAtStart: ReleasesAtStart | undefined;
  readonly #session: OperationSession;
  readonly #left = new AbortController();
  #isTaken = false;
  #isAsking = false;
  #renewing: Promise<void> | undefined;
  #leaving: Promise<void> | undefined;

  constructor(session: OperationSession, stack: string, id: string) {
    this.#session = session;
    this.stack = stack;
    this.id = id;
  }

  async renew(signal?: AbortSignal): Promise<QueueJson> {
    const body = {
      Ticket: this.id,
      Client: clientName(),
      WaitsForTransient: this.waitsForTransient,
    };
    try {
      const queue = await this.#session.client.releases.joinQueue(this.stack, body, { signal });
      this.#isTaken = this.id !== "";
      const { Release, EndedRelease: ended } = queue;
      this.releasesAtStart ??= {
        newest: Release?.Transient === false ? Release.Number : ended,
        ended,
      };
      return queue;
    } catch (error) {
      if (!hasReason(error, "unknown-route") && !hasReason(error, "older-leader")) throw error;
      this.hasQueue = false;
      return { Ahead: [], EndedRelease: 0 };
    }
  }

  keepRenewing(): void {
    if (this.#isTaken) this.#renewing ??= this.#renewUntilLeft();
  }

  yieldingWhileAsking<Session extends OperationSession>(session: Session): Session {
    const asking =
      <Args extends unknown[], T>(ask: (...args: Args) => Promise<T>) =>
      (...args: Args): Promise<T> => {
        this.#isAsking = true;
        return ask(...args).finally(() => {
          this.#isAsking = false;
        });
      };
    const { confirm, choose } = session;
    return { ...session, confirm: confirm && asking(confirm), choose: choose && asking(choose) };
  }

  noteGivenUp(): void {
    this.#isTaken = false;
    void this.leave();
  }

  /** Never rejects. */
  leave(): Promise<void> {
    this.#leaving ??= this.#giveUp();
    return this.#leaving;
  }

  #renewUntilLeft(): Promise<void> {
    return repeatUntil(this.#left.signal, renewMs, async () => {
      // The deploy's own requests report an unreachable cluster.
      const signal = AbortSignal.any([this.#left.signal, AbortSignal.timeout(2 * renewMs)]);
      if (!this.#isAsking) await this.renew(signal).catch(() => {});
    });
  }

  async #giveUp(): Promise<void> {
    this.#left.abort();
    if (!this.#isTaken) return;
    const query = { ticket: this.id, signal: AbortSignal.timeout(leaveMsMax) };
    await this.#session.client.releases.leaveQueue(this.stack, query).catch(() => {});
  }
}
