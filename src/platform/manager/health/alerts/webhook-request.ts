import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { Webhook } from "../../../../gen/skep/Webhook.ts";
import { paragraphsOf, titleOf } from "./message-text.ts";
import type { News } from "./plan-message.ts";

/** A message for the webhook. `note` replaces the title that counts the problems. */
export interface Message extends News {
  readonly note?: string;
}

/** ntfy takes 4,096 bytes, and its older versions count the whole JSON. Problems beyond this are only counted. */
const linesBytesMax = 3_000;
/** Discord refuses more than 2,000 characters. The rest is for the title and the last line. */
const discordBytesMax = 1_500;

/** The path of a Discord webhook. With "/slack" it takes Slack's JSON. */
export const discordPath = /^\/api(\/v\d+)?\/webhooks\/\d+\/[^/]+(\/slack)?\/?$/;

/** Pure: where a message is posted, and its JSON. */
export function requestFor(
  { url, kind, name }: Pick<Webhook, "url" | "kind" | "name">,
  message: Message,
): { url: URL; body: object } {
  const { begun, over, worse = [], better = [] } = message;
  const address = new URL(url);
  const title = `${name || "Skep"}: ${message.note ?? titleOf(message)}`;
  // Older records have Discord's URLs with the kind "slack".
  if (kind === "discord" || discordPath.exec(address.pathname)?.[2]) {
    address.pathname = address.pathname.replace(/\/slack\/?$/, "");
    const content = [forDiscord(title), ...linesOf(message, discordBytesMax, forDiscord)].join(
      "\n",
    );
    return { url: address, body: { content, allowed_mentions: { parse: [] } } };
  }
  const lines = linesOf(message, linesBytesMax);
  if (kind === "teams") return { url: address, body: cardOf([title, ...lines]) };
  if (kind === "ntfy") {
    // ntfy reads JSON only at its root, and would show it as raw text at the address of a topic.
    const topic = address.pathname.split("/").at(-1) ?? "";
    address.pathname = address.pathname.slice(0, -topic.length);
    const [priority, tag] =
      begun.length + worse.length > 0 ? [4, "warning"] : [3, "white_check_mark"];
    const text = lines.join("\n") || title;
    return { url: address, body: { topic, title, message: text, priority, tags: [tag] } };
  }
  const text = [title, ...lines].map(asChatText).join("\n");
  const body = {
    text,
    // Receivers that know only `begun` and `over` must hear of a problem that gets worse too.
    begun: [
      ...begun.map(problemJson),
      ...worse.map((problem) => ({ ...problemJson(problem), worse: true })),
    ],
    over: over.map(problemJson),
    ...(better.length > 0 && { better: better.map(problemJson) }),
  };
  return { url: address, body };
}

// Teams answers 202 to any JSON, but shows only Adaptive Cards. A TextRun, unlike a TextBlock, is not read as Markdown.
function cardOf(lines: readonly string[]): object {
  const body = lines.map((text) => ({
    type: "RichTextBlock",
    inlines: [{ type: "TextRun", text }],
  }));
  const content = { type: "AdaptiveCard", version: "1.2", body };
  return {
    type: "message",
    attachments: [{ contentType: "application/vnd.microsoft.card.adaptive", content }],
  };
}

function forDiscord(text: string): string {
  return text.replaceAll(/[\\*_~`|<[]/g, "\\$&");
}

function linesOf(news: News, bytesMax: number, escaped = (text: string) => text): string[] {
  const all = paragraphsOf(news).map(escaped);
  let bytes = 0;
  const shown = all.filter((line) => {
    bytes += Buffer.byteLength(JSON.stringify(line));
    return bytes <= bytesMax;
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

function problemJson(problem: Problem): object {
  const { id, kind, object, name, stack, severity, sinceMs, isOutage, causeId } = problem;
  return {
    id,
    kind,
    object,
    name,
    stack,
    severity,
    ...(isOutage && { outage: true }),
    ...(causeId && { cause: causeId }),
    ...(sinceMs && { since: new Date(sinceMs).toISOString() }),
  };
}
