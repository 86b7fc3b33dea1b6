import type { SetWebhookRequest } from "../../../../../../src/gen/skep/SetWebhookRequest.ts";
import type { Webhook } from "../../../../../../src/gen/skep/Webhook.ts";
import {
  nextWebhook,
  withoutSecret,
} from "../../../../../../src/platform/problems/manager/alerts/webhook-setting.ts";
import { having, partOf, refused, table } from "../../../../../support/tables.ts";

const [url, heartbeatUrl] = ["https://chat.test/key", "https://beat.test/key"];
const set = (request: Partial<SetWebhookRequest>, present?: Webhook) =>
  nextWebhook(present, partOf({ url: "", kind: "", ...request }));
const badUrl = refused(/its URL must begin with/);

table("a first webhook", (request: Partial<SetWebhookRequest>) => set(request), {
  "needs a URL": [{}, refused(/give its URL/)],
  "may be a heartbeat alone": [{ heartbeatUrl }, having({ url: "", kind: "", heartbeatUrl })],
  "needs a URL for a kind": [{ heartbeatUrl, kind: "slack" }, refused(/give its URL/)],
  "refuses a bad heartbeat": [{ url, heartbeatUrl: "beat" }, refused(/URL of its heartbeat must/)],
  "refuses a bare word": [{ url: "chat" }, badUrl],
  "refuses a blank": [{ url: `${url} x` }, badUrl],
  "refuses a long URL": [{ url: url.padEnd(2_001, "x") }, badUrl],
  "refuses another protocol": [{ url: "ftp://chat.test" }, badUrl],
  "is for Slack by default": [{ url: "https://chat.test" }, having({ kind: "slack" })],
  "knows Teams by the path": [{ url: "https://chat.test/webhookb2/a" }, having({ kind: "teams" })],
  "knows ntfy by the host": [{ url: "https://ntfy.test/a" }, having({ kind: "ntfy" })],
  "knows Google Chat by the host": [
    { url: "https://chat.googleapis.com/v1/spaces/a/messages?key=k" },
    having({ kind: "google-chat" }),
  ],
  "knows PagerDuty by the host and path": [
    { url: `https://events.eu.pagerduty.com/v2/enqueue?routing_key=${"k".repeat(32)}` },
    having({ kind: "pagerduty" }),
  ],
  "stays for Slack at another path of PagerDuty": [
    { url: "https://events.pagerduty.com/integration/k/enqueue" },
    having({ kind: "slack" }),
  ],
  "stays for Slack at that path elsewhere": [
    { url: "https://chat.test/v2/enqueue" },
    having({ kind: "slack" }),
  ],
  "needs a whole key for PagerDuty": [
    { url: "https://events.pagerduty.com/v2/enqueue?routing_key=short" },
    refused(/^(?!.*short).*32 characters/),
  ],
  "needs a topic for ntfy": [{ url: "https://ntfy.test" }, refused(/end with its topic/)],
});

const present = {
  url: "https://chat.test/webhookb2/a",
  kind: "mattermost",
  error: "404",
  heartbeatUrl,
  heartbeatError: "500",
};

table(
  "a change of the webhook",
  (request: Partial<SetWebhookRequest>) => set(request, partOf<Webhook>(present)),
  {
    "keeps what it does not name": [{ name: "shop" }, having(present)],
    "may set the kind": [{ kind: "slack" }, having({ kind: "slack" })],
    "forgets the error of the former receiver": [{ url }, having({ url, error: "" })],
    "forgets that of the former heartbeat": [
      { heartbeatUrl: url },
      having({ heartbeatError: undefined }),
    ],
  },
);

table(
  "a webhook that an older leader has stored",
  (stored: string) => withoutSecret(partOf({ url: stored, kind: "slack" })),
  {
    "gets the only kind that its service takes": [
      "https://chat.googleapis.com/v1/spaces/a/messages?key=k",
      { url: "https://chat.googleapis.com", kind: "google-chat" },
    ],
    "keeps its kind elsewhere": [url, having({ kind: "slack" })],
  },
);
