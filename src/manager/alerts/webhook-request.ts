import type { Problem } from "../../gen/skep/Problem.ts";
import type { Webhook } from "../../gen/skep/Webhook.ts";
import type { News } from "./plan-message.ts";

/** A message for the webhook. `note` replaces the title that counts the problems. */
export interface Message extends News {
  readonly note?: string;
}

/** ntfy takes 4,096 bytes, and its older versions count the whole JSON. Problems beyond this are only counted. */
const linesBytesMax = 3_000;

/** Pure: where a message is posted, and its JSON. */
export function requestFor(
  { url, kind, name }: Pick<Webhook, "url" | "kind" | "name">,
  message: Message,
): { url: URL; body: object } {
  const address = new URL(url);
  const title = `${name || "Skep"}: ${message.note ?? countsOf(message)}`;
  const lines = linesOf(message);
  if (kind === "ntfy") {
    // ntfy reads JSON only at its root, and would show it as raw text at the address of a topic.
    const topic = address.pathname.split("/").at(-1) ?? "";
    address.pathname = address.pathname.slice(0, -topic.length);
    const [priority, tag] = message.begun.length > 0 ? [4, "warning"] : [3, "white_check_mark"];
    const text = lines.join("\n") || title;
    return { url: address, body: { topic, title, message: text, priority, tags: [tag] } };
  }
  const text = [title, ...lines].map(asChatText).join("\n");
  const body = { text, begun: message.begun.map(problemJson), over: message.over.map(problemJson) };
  return { url: address, body };
}

function countsOf({ begun, over }: News): string {
  const problems = (count: number): string => (count === 1 ? "1 problem" : `${count} problems`);
  return [
    ...(begun.length > 0 ? [problems(begun.length)] : []),
    ...(over.length > 0
      ? [`${problems(over.length)} ${over.length === 1 ? "is" : "are"} over`]
      : []),
  ].join(", and ");
}

function linesOf({ begun, over }: News): string[] {
  const all = [
    ...begun.map(({ text }) => `PROBLEM: ${text}`),
    ...over.map(({ text }) => `OVER: ${text}`),
  ];
  let bytes = 0;
  const shown = all.filter((line) => {
    bytes += Buffer.byteLength(JSON.stringify(line));
    return bytes <= linesBytesMax;
  });
  const more = all.length - shown.length;
  return more === 0 ? shown : [...shown, `and ${more} more: see "skep status"`];
}

// Errors quote what deployers wrote. Slack makes links and mentions of <…>, and Mattermost of @name and [text](url). A
// space without width breaks those.
function asChatText(text: string): string {
  return text
    .replaceAll("&", "&amp;")
    .replaceAll("<", "&lt;")
    .replaceAll(">", "&gt;")
    .replaceAll(/@|\](?=\()/g, "$&\u200b");
}

function problemJson({ id, kind, object, name, stack }: Problem): object {
  return { id, kind, object, name, stack };
}
