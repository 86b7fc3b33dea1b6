/** The message formats of the webhook. */
export const webhookKinds = [
  "slack",
  "mattermost",
  "discord",
  "teams",
  "ntfy",
  "google-chat",
  "pagerduty",
] as const;

/** The kinds as a phrase, for messages. */
export const webhookKindsText = `${webhookKinds.slice(0, -1).join(", ")} or ${webhookKinds.at(-1)}`;

/** The kind for the URL of a hosted service that rejects all other kinds. */
export function requiredKindOf({
  hostname,
  pathname,
}: URL): "google-chat" | "pagerduty" | undefined {
  if (hostname === "chat.googleapis.com") return "google-chat";
  // PagerDuty's other paths belong to integrations that may take any JSON.
  const isEventsApi =
    /^events\.(eu\.)?pagerduty\.com$/.test(hostname) && pathname === "/v2/enqueue";
  return isEventsApi ? "pagerduty" : undefined;
}

/** The levels from which a receiver can get alerts, lowest first. */
export const alertSeverities = ["warning", "critical", "outage"] as const;

/** What users call the receiver that has no name. */
export const defaultReceiver = "default";
