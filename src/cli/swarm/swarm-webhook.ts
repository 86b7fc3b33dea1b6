import type { Command } from "commander";
import {
  alertSeverities,
  defaultReceiver,
  webhookKinds,
  webhookKindsText,
} from "../../api/syntax/webhook-kinds.ts";
import type { AlertScopeJson, WebhookJson, WebhookSpecJson } from "../../api/wire/problem.ts";
import { invalidArgument } from "../../base/errors.ts";
import { fewNames } from "../../base/lists.ts";
import { formatAge, parseTime } from "../../client/text/units.ts";
import { warnIfUnknown } from "../../operations/stacks/object-names.ts";
import { invalid, parseChoice, parseDuration } from "../../project/values/values.ts";
import { readSecret } from "../input/read-secret.ts";
import { jsonOption } from "../output/json-option.ts";
import { formatSummary } from "../output/summary.ts";
import {
  collect,
  type ListingFlags,
  type OpenSession,
  printList,
  type Session,
} from "../session.ts";
import { checkFormat, formatHelp } from "../text/list.ts";

interface ReceiverOption {
  receiver?: string;
}

interface SetOptions extends ReceiverOption {
  stack?: string[];
  hosts?: boolean;
  severity?: string;
  kind?: string;
  after?: string;
  name?: string;
  heartbeat?: string;
}

const columns = [
  ["RECEIVER", "Receiver"],
  ["FOR", "For"],
  ["SEVERITY", "Severity"],
  ["SERVER", "Server"],
  ["LAST MESSAGE", "LastMessage"],
] as const;

/** Adds `skep swarm webhook` and its commands. */
export function addWebhookCommands(swarm: Command, open: OpenSession): void {
  const webhook = swarm
    .command("webhook")
    .description("Manage the webhooks that get alerts about the swarm's problems");
  const addCommand = (name: string) =>
    webhook
      .command(name)
      .option("-r, --receiver <name>", "which of several webhooks to use (default: default)");
  addCommand("set")
    .description("Set a webhook, or change its settings")
    .argument("[url]", 'its URL, or "-" to read it from standard input (default: keep it)')
    .option(
      "--stack <name>",
      "alert for this stack, whose name may end in * (default: all but previews, and the hosts)",
      collect,
    )
    .option("--hosts", "alert for the hosts, the swarm, and whatever is in no stack")
    .option("--severity <level>", "alert from warning, critical or outage up (default: warning)")
    .option("--kind <kind>", `${webhookKindsText} (default: by the URL, else slack)`)
    .option(
      "--after <duration>",
      "how long a problem must last, or stay resolved, before a message is sent (default: 1m)",
    )
    .option("--name <name>", "what messages call this swarm (default: Skep)")
    .option("--heartbeat <url>", 'a URL that the leader calls every 20 seconds, or "off"')
    .action((url: string | undefined, options: SetOptions) => setWebhook(open(), url, options));
  webhook
    .command("ls")
    .alias("list")
    .description("List the webhooks, and what each gets alerts for")
    .option("-q, --quiet", "print only the names")
    .option("--format <format>", formatHelp)
    .action((flags: ListingFlags) => list(open(), flags));
  addCommand("show")
    .description("Show a webhook without its URL, and its last delivery")
    .option("--json", "print JSON")
    .addOption(jsonOption())
    .action((options: ReceiverOption & { json?: boolean }) => show(open(), options));
  addCommand("test")
    .description("Let the leader send a test message")
    .action(async (options: ReceiverOption) => {
      const session = open();
      const { Server, HeartbeatServer } = await callsFor(session, options).test();
      if (Server) session.print(`${Server} has taken the test message.`);
      if (HeartbeatServer) session.print(`${HeartbeatServer} has taken the heartbeat.`);
    });
  addCommand("unset")
    .description("Remove a webhook")
    .action((options: ReceiverOption) => unset(open(), options));
}

// The default receiver has a path of its own, which a daemon of the previous release serves too.
function callsFor({ client }: Session, { receiver }: ReceiverOption) {
  if (receiver === undefined) return client.webhook;
  if (!/^[\w-]+$/.test(receiver)) throw invalid("--receiver", receiver, "a name such as on-call");
  const { receivers } = client;
  return {
    inspect: () => receivers.inspect(receiver),
    set: (body: WebhookSpecJson) => receivers.set(receiver, body),
    unset: () => receivers.unset(receiver),
    test: () => receivers.test(receiver),
  };
}

async function setWebhook(
  session: Session,
  url: string | undefined,
  { kind, after, name, heartbeat, stack, hosts = false, severity, receiver }: SetOptions,
): Promise<void> {
  const body: WebhookSpecJson = {
    Scope: stack || hosts ? { Stacks: stack ?? [], Hosts: hosts } : undefined,
    Severity:
      severity === undefined ? undefined : parseChoice("--severity", severity, alertSeverities),
    Kind: kind === undefined ? undefined : parseChoice("--kind", kind, webhookKinds),
    After: after === undefined ? undefined : parseDuration("--after", after),
    Name: name,
    HeartbeatURL: heartbeat === "off" ? "" : heartbeat,
    URL: url === "-" ? await readSecret("URL of the webhook: ") : url,
  };
  if (body.URL === "") throw invalidArgument("the webhook's URL is empty");
  if (heartbeat === "") throw invalid("--heartbeat", heartbeat, 'a URL or "off"');
  // A daemon of the previous release would ignore the scope and the severity at the default receiver's own path.
  const named = receiver ?? (body.Scope || body.Severity ? defaultReceiver : undefined);
  const stored = await callsFor(session, named === undefined ? {} : { receiver: named }).set(body);
  const { Server, Kind, HeartbeatServer } = stored;
  if (heartbeat !== undefined || !Server)
    session.print(
      HeartbeatServer
        ? `The leader calls ${HeartbeatServer} every 20 seconds.`
        : "The swarm has no heartbeat now.",
    );
  if (!Server) return;
  const flag = receiver === undefined ? "" : ` --receiver ${receiver}`;
  const which = named === undefined ? "" : ` for ${scopeText(stored.Scope)}`;
  session.print(
    `Alerts${which} are sent to ${Server} (${Kind}). Try it with "skep swarm webhook test${flag}".`,
  );
  for (const each of stack ?? [])
    if (!each.endsWith("*")) await warnIfUnknown(session, "stack", each);
  if (named !== undefined) warnOfUnwatched(session, await session.client.receivers.list());
}

async function unset(session: Session, options: ReceiverOption): Promise<void> {
  await callsFor(session, options).unset();
  const rest = await session.client.receivers.list().catch(() => undefined);
  if (!rest?.Receivers.length) return session.print("The swarm has no webhook now.");
  session.print(`The receiver ${options.receiver ?? defaultReceiver} is removed.`);
  warnOfUnwatched(session, rest);
}

async function list(session: Session, flags: ListingFlags): Promise<void> {
  checkFormat(flags.format);
  const listed = await session.client.receivers.list();
  const rows = listed.Receivers.filter(({ Server }) => Server).map((webhook) => [
    webhook.Receiver ?? "",
    scopeText(webhook.Scope),
    webhook.Severity ?? "",
    `${webhook.Server} (${webhook.Kind})`,
    webhook.Error ? `failed: ${webhook.Error}` : lastMessage(session, webhook),
  ]);
  printList(session, columns, rows, flags);
  warnOfUnwatched(session, listed);
}

function warnOfUnwatched(session: Session, { Unwatched }: { Unwatched: AlertScopeJson }): void {
  if (Unwatched.Hosts || Unwatched.Stacks.length > 0)
    session.warn(`no receiver gets the alerts for ${scopeText(Unwatched, 10)}`);
}

function scopeText(scope: AlertScopeJson | undefined, namedMax = Infinity): string {
  const stacks = (scope?.Stacks ?? []).map((stack) => (stack === "*" ? "all stacks" : stack));
  return [stacks.length > 0 && fewNames(stacks, namedMax), scope?.Hosts && "the hosts"]
    .filter(Boolean)
    .join(", and ");
}

function lastMessage(session: Session, { DeliveredAt }: WebhookJson): string {
  return DeliveredAt ? formatAge(session.now() - parseTime(DeliveredAt)) : "none";
}

async function show(session: Session, options: ReceiverOption & { json?: boolean }): Promise<void> {
  const webhook = await callsFor(session, options).inspect();
  if (options.json === true) return session.print(JSON.stringify(webhook, undefined, 4));
  session.print(
    formatSummary([
      ["Server", webhook.Server],
      ["Kind", webhook.Kind],
      ["Name", webhook.Name],
      ["Heartbeat", webhook.HeartbeatServer ?? ""],
      ["Heartbeat failed", webhook.HeartbeatError ?? ""],
      ["Held", webhook.Held ? `${webhook.Held.join(" and ")}, until "skep swarm resume"` : ""],
      ["After", `${webhook.After / 1e9}s`],
      ["For", webhook.Server && scopeText(webhook.Scope)],
      ["Severity", (webhook.Server && webhook.Severity) ?? ""],
      ["Last message", lastMessage(session, webhook)],
      ["Failed", webhook.Error],
      ...webhook.Told.map(({ Text }) => ["Sent", Text] as const),
    ]),
  );
}
