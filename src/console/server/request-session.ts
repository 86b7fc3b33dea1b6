import { type Masks, masksOf } from "../../api/syntax/variables/mask.ts";
import type { ConsoleMessageJson } from "../../api/wire/console.ts";
import type { ApiClient } from "../../client/connection/client.ts";
import { isMessage, type Message, type OperationSession } from "../../operations/session.ts";

/** Further messages of one request are only counted. */
const messagesMax = 100;

/** The session for the operations of one request. Its `emit` keeps messages, and ignores other events. */
export interface RequestSession extends OperationSession<{ readonly kind: string }> {
  readonly masks: Masks;
  /** The messages so far, with stored values masked. */
  readonly messages: () => ConsoleMessageJson[];
}

/** `interrupted` is the browser's disconnect, which acts like Ctrl-C. */
export function requestSession(client: ApiClient, interrupted: AbortSignal): RequestSession {
  const kept: Message[] = [];
  const hidden: string[] = [];
  let masks = masksOf(hidden);
  let droppedCount = 0;
  return {
    client,
    interrupted,
    now: Date.now,
    emit: (event) => {
      if (!isMessage(event)) return;
      if (kept.length < messagesMax) kept.push(event);
      else droppedCount += 1;
    },
    hide: (values) => {
      hidden.push(...values);
      masks = masksOf(hidden);
    },
    masks: { data: (text) => masks.data(text), message: (text) => masks.message(text) },
    messages: () => [
      ...kept.map(({ kind, text }) => ({ kind, text: masks.message(text) })),
      ...(droppedCount > 0
        ? [{ kind: "warning", text: `${droppedCount} more messages are not shown.` } as const]
        : []),
    ],
  };
}
