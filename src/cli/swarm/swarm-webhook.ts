import type { Command } from "commander";
import { webhookKinds, webhookKindsText } from "../../api/syntax/webhook-kinds.ts";
import type { WebhookSpecJson } from "../../api/wire/problem.ts";
import { invalidArgument } from "../../base/errors.ts";
import { formatAge, parseTime } from "../../client/text/units.ts";
import { invalid, parseChoice, parseDuration } from "../../project/values/values.ts";
import { readSecret } from "../input/read-secret.ts";
import { jsonOption } from "../output/json-option.ts";
import { formatSummary } from "../output/summary.ts";
import type { OpenSession, Session } from "../session.ts";

interface SetOptions {
  kind?: string;
  after?: string;
  name?: string;
  heartbeat?: string;
}

/** Adds `skep swarm webhook` and its commands. */
export function addWebhookCommands(swarm: Command, open: OpenSession): void {
  const webhook = swarm
    .command("webhook")
    .description("Manage the webhook that gets alerts about the swarm's problems");
  webhook
    .command("set")
    .description("Set the webhook, or change its settings")
    .argument("[url]", 'its URL, or "-" to read it from standard input (default: keep it)')
    .option("--kind <kind>", `${webhookKindsText} (default: by the URL, else slack)`)
    .option(
      "--after <duration>",
      "how long a problem must last, or stay resolved, before a message is sent (default: 1m)",
    )
    .option("--name <name>", "what messages call this swarm (default: Skep)")
    .option("--heartbeat <url>", 'a URL that the leader calls every 20 seconds, or "off"')
    .action((url: string | undefined, options: SetOptions) => setWebhook(open(), url, options));
  webhook
    .command("show")
    .description("Show the webhook without its URL, and its last delivery")
    .option("--json", "print JSON")
    .addOption(jsonOption())
    .action((options: { json?: boolean }) => show(open(), options));
  webhook
    .command("test")
    .description("Let the leader send a test message")
    .action(async () => {
      const session = open();
      const { Server, HeartbeatServer } = await session.client.webhook.test();
      if (Server) session.print(`${Server} has taken the test message.`);
      if (HeartbeatServer) session.print(`${HeartbeatServer} has taken the heartbeat.`);
    });
  webhook
    .command("unset")
    .description("Remove the webhook")
    .action(async () => {
      const session = open();
      await session.client.webhook.unset();
      session.print("The swarm has no webhook now.");
    });
}

async function setWebhook(
  session: Session,
  url: string | undefined,
  { kind, after, name, heartbeat }: SetOptions,
): Promise<void> {
  const body: WebhookSpecJson = {
    Kind: kind === undefined ? undefined : parseChoice("--kind", kind, webhookKinds),
    After: after === undefined ? undefined : parseDuration("--after", after),
    Name: name,
    HeartbeatURL: heartbeat === "off" ? "" : heartbeat,
    URL: url === "-" ? await readSecret("URL of the webhook: ") : url,
  };
  if (body.URL === "") throw invalidArgument("the webhook's URL is empty");
  if (heartbeat === "") throw invalid("--heartbeat", heartbeat, 'a URL or "off"');
  const { Server, Kind, HeartbeatServer } = await session.client.webhook.set(body);
  if (heartbeat !== undefined || !Server)
    session.print(
      HeartbeatServer
        ? `The leader calls ${HeartbeatServer} every 20 seconds.`
        : "The swarm has no heartbeat now.",
    );
  if (Server)
    session.print(`Alerts are sent to ${Server} (${Kind}). Try it with "skep swarm webhook test".`);
}

async function show(session: Session, { json }: { json?: boolean }): Promise<void> {
  const webhook = await session.client.webhook.inspect();
  if (json === true) return session.print(JSON.stringify(webhook, undefined, 4));
  const { DeliveredAt } = webhook;
  session.print(
    formatSummary([
      ["Server", webhook.Server],
      ["Kind", webhook.Kind],
      ["Name", webhook.Name],
      ["Heartbeat", webhook.HeartbeatServer ?? ""],
      ["Heartbeat failed", webhook.HeartbeatError ?? ""],
      ["Held", webhook.Held ? `${webhook.Held.join(" and ")}, until "skep swarm resume"` : ""],
      ["After", `${webhook.After / 1e9}s`],
      ["Last message", DeliveredAt ? formatAge(session.now() - parseTime(DeliveredAt)) : "none"],
      ["Failed", webhook.Error],
      ...webhook.Told.map(({ Text }) => ["Sent", Text] as const),
    ]),
  );
}
