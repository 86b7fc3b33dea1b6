import { Store } from "./store.ts";

/** Something that an action has said. */
export interface ActionMessage {
  readonly kind: "failure" | "warning" | "notice";
  readonly text: string;
}

/** Beyond this number, the oldest messages are dropped. */
const messagesMax = 200;

/** The messages that the user has not dismissed. They outlive their dialog, which the action itself may remove. */
export const actionMessages = new Store<readonly ActionMessage[]>([]);

/** Shows messages above the page. A repeated one moves to the end. */
export function showMessages(messages: readonly ActionMessage[]): void {
  if (messages.length === 0) return;
  const added = new Map(messages.map((message) => [message.text, message]));
  const earlier = actionMessages.value.filter(({ text }) => !added.has(text));
  actionMessages.set([...earlier, ...added.values()].slice(-messagesMax));
}
