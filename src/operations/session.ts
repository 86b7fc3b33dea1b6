import type { Masks } from "../api/syntax/variables/mask.ts";
import type { GuardFindingJson } from "../api/wire/guard.ts";
import type { ApiClient } from "../client/connection/client.ts";

/** A sentence for the user. A notice reports something that was expected. */
export interface Message {
  readonly kind: "warning" | "notice";
  readonly text: string;
  /** The change guard's findings that the sentence is about. */
  readonly findings?: readonly GuardFindingJson[];
  /** Set in a dry run if the change would be refused for those findings. */
  readonly needsAnswer?: boolean;
}

/** The state of a wait, as a few lines. */
export interface ProgressView {
  readonly lines: readonly string[];
  /** The same for output that cannot be redrawn, where each new line stays. */
  readonly logLines: readonly string[];
}

/** A wait's new state, which replaces its `previous` one. `progressReporter` emits these. */
export interface ProgressEvent extends ProgressView {
  readonly kind: "progress";
  readonly previous: ProgressView;
}

/** What every operation may emit. */
export type CommonEvent = Message | ProgressEvent;

/** What the CLI or the console gives to an operation. `Event` is what the operation reports besides those. */
export interface OperationSession<Event = never> {
  readonly client: ApiClient;
  /** Ends the waiting. A change that the leader has accepted continues. */
  readonly interrupted: AbortSignal;
  readonly now: () => number;
  readonly emit: (event: CommonEvent | Event) => void;
  /** Asks the user, and throws CANCELLED unless they agree. Absent if nobody can be asked. */
  readonly confirm?: ((question: string) => Promise<void>) | undefined;
  /** Like `confirm`, for a choice between `words`. */
  readonly choose?: ((question: string, words: readonly string[]) => Promise<string>) | undefined;
  /** Registers stored values that the operation has read, and that no output may show from now on. */
  readonly hide?: (values: readonly string[]) => void;
  /** The masks for those values. Messages get `message` anyway, so pass only a program's output through `data`. */
  readonly masks?: Masks;
}

export function warning(text: string): Message {
  return { kind: "warning", text };
}

export function notice(text: string): Message {
  return { kind: "notice", text };
}

export function isMessage(event: { readonly kind: string }): event is Message {
  return event.kind === "warning" || event.kind === "notice";
}

export function isCommonEvent(event: { readonly kind: string }): event is CommonEvent {
  return isMessage(event) || event.kind === "progress";
}

/** The user stopped waiting before the operation's outcome was known. */
export class Interrupted extends Error {}
