import { requiredKindOf } from "../../../../api/syntax/webhook-kinds.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { Webhook } from "../../../../gen/skep/Webhook.ts";
import { paragraphsOf, titleOf } from "./message-text.ts";
import type { AlertUpdates, Message } from "./plan-message.ts";

/**
 * ntfy accepts 4,096 bytes, and its older versions count the whole JSON. Problems that do not fit are summarized as a
 * count.
 */
const linesBytesMax = 3_000;
/** Discord refuses more than 2,000 characters. The rest is for the title and the last line. */
const discordBytesMax = 1_500;

/** The path of a Discord webhook. With "/slack" it takes Slack's JSON. */
export const discordPath = /^\/api(\/v\d+)?\/webhooks\/\d+\/[^/]+(\/slack)?\/?$/;

/** The format in which the webhook gets its messages. An older leader may have stored a kind that the URL rejects. */
export function kindOf({ url, kind }: Pick<Webhook, "url" | "kind">): string {
  return (url && requiredKindOf(new URL(url))) || kind;
}

/** Builds the URL and JSON body for a chat or push service. */
export function requestFor(
  { url, kind, name }: Pick<Webhook, "url" | "kind" | "name">,
  message: Message,
): { url: URL; body: object } {
  const { begun, over, worse = [], better = [], changed = [] } = message;
  const address = new URL(url);
  const title = `${name || "Skep"}: ${message.note ?? titleOf(message)}`;
  // Older stored webhooks may have a Discord URL with the kind "slack".
  const isDiscordSlackUrl = discordPath.exec(address.pathname)?.[2] === "/slack";
  if (kind === "discord" || isDiscordSlackUrl) {
    address.pathname = address.pathname.replace(/\/slack\/?$/, "");
    const content = [
      escapeForDiscord(title),
      ...linesOf(message, discordBytesMax, escapeForDiscord),
    ].join("\n");
    return { url: address, body: { content, allowed_mentions: { parse: [] } } };
  }
  if (kind === "google-chat") {
    const text = [escapeForGoogle(title), ...linesOf(message, linesBytesMax, escapeForGoogle)];
    return { url: address, body: { text: ["```", ...text, "```"].join("\n") } };
  }
  const lines = linesOf(message, linesBytesMax);
  if (kind === "teams") return { url: address, body: adaptiveCard([title, ...lines]) };
  if (kind === "ntfy") {
    // ntfy reads JSON only at its root, and would show it as raw text at the address of a topic.
    const topic = address.pathname.split("/").at(-1) ?? "";
    address.pathname = address.pathname.slice(0, -topic.length);
    const needsAttention = [begun, worse, changed].some(({ length }) => length > 0);
    // In ntfy, priority 4 is "high" and 3 is the default. The tag is shown as an emoji.
    const [priority, tag] = needsAttention ? [4, "warning"] : [3, "white_check_mark"];
    const text = lines.join("\n") || title;
    return { url: address, body: { topic, title, message: text, priority, tags: [tag] } };
  }
  const text = [title, ...lines].map(escapeForChat).join("\n");
  const body = {
    text,
    // Worsened and changed problems also go into `begun`, for receivers that only read `begun` and `over`.
    begun: [
      ...begun.map(problemJson),
      ...worse.map((problem) => ({ ...problemJson(problem), worse: true })),
      ...changed.map((problem) => ({ ...problemJson(problem), changed: true })),
    ],
    over: over.map(problemJson),
    ...(better.length > 0 && { better: better.map(problemJson) }),
  };
  return { url: address, body };
}

// Teams answers 202 to any JSON, but shows only Adaptive Cards. A TextRun, unlike a TextBlock, is not read as Markdown.
function adaptiveCard(lines: readonly string[]): object {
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

// Google Chat has no escape character, so the text goes into a code block. A zero-width space keeps a quoted error from
// ending the block, and from forming a mention such as <users/all>.
function escapeForGoogle(text: string): string {
  return text.replaceAll(/[`<]/g, "$&\u200b");
}

function escapeForDiscord(text: string): string {
  return text.replaceAll(/[\\*_~`|<[]/g, "\\$&");
}

function linesOf(
  updates: AlertUpdates,
  bytesMax: number,
  escapeText = (text: string) => text,
): string[] {
  const all = paragraphsOf(updates).map(({ text, rank }) => ({ text: escapeText(text), rank }));
  let bytes = 0;
  const fitting = new Set(
    all
      .toSorted((a, b) => a.rank - b.rank)
      .filter(({ text }) => {
        bytes += Buffer.byteLength(JSON.stringify(text));
        return bytes <= bytesMax;
      }),
  );
  const shown = all.filter((paragraph) => fitting.has(paragraph)).map(({ text }) => text);
  const more = all.length - shown.length;
  return more === 0 ? shown : [...shown, `and ${more} more: see "skep status"`];
}

// Errors may quote user input. Slack turns <…> into links and mentions, and Mattermost does so with @name and
// [text](url), which a zero-width space prevents.
function escapeForChat(text: string): string {
  return text
    .replaceAll("&", "&amp;")
    .replaceAll("<", "&lt;")
    .replaceAll(">", "&gt;")
    .replaceAll(/@|\](?=\()/g, "$&\u200b");
}

function problemJson(problem: Problem): object {
  const { id, kind, object, name, stack, severity, sinceMs, isOutage, causeId, stage } = problem;
  return {
    id,
    kind,
    object,
    name,
    stack,
    severity,
    ...(isOutage && { outage: true }),
    ...(stage && { stage }),
    ...(causeId && { cause: causeId }),
    ...(sinceMs && { since: new Date(sinceMs).toISOString() }),
  };
}
