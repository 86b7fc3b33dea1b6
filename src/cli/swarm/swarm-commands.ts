import type { Command } from "commander";
import { prometheusLabel } from "../../api/syntax/autoscale/policy.ts";
import type { SwarmSpecJson } from "../../api/wire/swarm.ts";
import { defined } from "../../base/defined.ts";
import { invalidArgument } from "../../base/errors.ts";
import { ApiError, hasReason } from "../../client/routes/api-error.ts";
import { invalid, parseChoice, parseCount, parseDuration } from "../../project/values/values.ts";
import { collect, type OpenSession, type Session } from "../session.ts";
import { refuseSecondSwarm } from "./second-swarm.ts";
import { addAcmeCommands } from "./swarm-acme.ts";
import { addAddressCommands } from "./swarm-address.ts";
import { addBackupCommand } from "./swarm-backup.ts";
import { addCaCommand, type CaFlags, externalCaHelp, readCaFlags } from "./swarm-ca.ts";
import { addCheckCommand } from "./swarm-check.ts";
import { addHistoryCommands } from "./swarm-history.ts";
import { type CollectorFlags, withCollector } from "./swarm-logs.ts";
import {
  encryptedHelp,
  type NetworkFlags,
  networkLabels,
  requireNetworkFlags,
  sendersHelp,
} from "./swarm-networks.ts";
import { addReconnectCommand } from "./swarm-reconnect.ts";
import { addRepositoryCommands } from "./swarm-repository.ts";
import { addResetClockCommand } from "./swarm-reset-clock.ts";
import {
  type AddressFlags,
  addRestoreCommand,
  addressFields,
  advertiseHelp,
  dataPathHelp,
} from "./swarm-restore.ts";
import { addResumeCommand } from "./swarm-resume.ts";
import { type ProxyFlags, withProxySettings } from "./swarm-routes.ts";
import { updateSwarm } from "./swarm-settings.ts";
import { addSilenceCommands } from "./swarm-silence.ts";
import { addUnlockCommands, parseAutolock, printUnlockKey } from "./swarm-unlock.ts";
import { addWebhookCommands } from "./swarm-webhook.ts";

const availabilities = ["active", "pause", "drain"] as const;

/** Flags for the swarm's settings, which `init` and `update` have in common. */
interface SettingFlags extends ProxyFlags, NetworkFlags {
  certExpiry?: string;
  dispatcherHeartbeat?: string;
  taskHistoryLimit?: string;
  snapshotInterval?: string;
  maxSnapshots?: string;
  autoscalePrometheus?: string;
  autolock?: string | boolean;
}

interface InitOptions extends SettingFlags, CaFlags, Partial<AddressFlags> {
  dataPathPort?: string;
  defaultAddrPool?: string[];
  defaultAddrPoolMaskLength?: string;
  availability: string;
  forceNewCluster?: boolean;
}

interface UpdateOptions extends SettingFlags, CollectorFlags {
  externalCa?: string[];
}

interface JoinOptions extends AddressFlags {
  token: string;
  availability: string;
}

/** Adds `skep swarm …` */
export function addSwarmCommands(program: Command, open: OpenSession): void {
  const swarm = program.command("swarm").description("Manage the swarm");
  swarm
    .command("init")
    .description("Create a swarm with this node as its first manager")
    .option("--advertise-addr <address>", advertiseHelp)
    .option(
      "--listen-addr <address>",
      "address to listen on: ip|interface[:port] (default: 0.0.0.0:2377, or the current address with --force-new-cluster)",
    )
    .option("--data-path-addr <address>", dataPathHelp)
    .option("--data-path-port <port>", "UDP port for the traffic between containers (default 4789)")
    .option("--data-path-from <senders>", `${sendersHelp} (default nodes)`)
    .option("--encrypted [true|false]", `${encryptedHelp} (default true)`)
    .option("--default-addr-pool <cidr>", "address pool for the subnets of new networks", collect)
    .option("--default-addr-pool-mask-length <n>", "prefix length of each subnet (default 24)")
    .option("--availability <word>", "availability of the node: active, pause or drain", "active")
    .option("--ca-cert <file>", "PEM file with the root certificate (default: create one)")
    .option("--ca-key <file>", "PEM file with the key of the root certificate")
    .option("--external-ca <spec>", externalCaHelp, collect)
    .option(
      "--force-new-cluster",
      "create a new swarm with this manager alone, from its current state",
    )
    .option("--cert-expiry <duration>", "validity period of node certificates (default 2160h)")
    .option("--dispatcher-heartbeat <duration>", "time between heartbeats of a node (default 5s)")
    .option(
      "--task-history-limit <n>",
      "number of finished tasks to keep for each slot (default 5)",
    )
    .option(
      "--snapshot-interval <n>",
      "number of Raft log entries between snapshots (default 10000)",
    )
    .option("--max-snapshots <n>", "number of older Raft snapshots to keep (default 0)")
    .option("--autolock [true|false]", "lock managers after a restart until they are given a key")
    .action(async (options: InitOptions) => init(open(), options));
  swarm
    .command("join")
    .description("Join a swarm as a worker or manager, depending on the token")
    .argument("<host:port>", "address of a manager")
    .requiredOption("--token <token>", "join token, as printed by `skep swarm join-token`")
    .option("--advertise-addr <address>", advertiseHelp)
    .option("--listen-addr <address>", "address to listen on: ip|interface[:port]", "0.0.0.0:2377")
    .option("--data-path-addr <address>", dataPathHelp)
    .option("--availability <word>", "availability of the node: active, pause or drain", "active")
    .action(async (remote: string, options: JoinOptions) => join(open(), remote, options));
  swarm
    .command("join-token")
    .description("Show the command for joining the swarm, or replace its token")
    .argument("<worker|manager>")
    .option("--rotate", "replace the token; the old one stops working")
    .option("-q, --quiet", "print only the token")
    .action(async (role: string, options: { rotate?: boolean; quiet?: boolean }) =>
      joinToken(open(), role, options),
    );
  swarm
    .command("update")
    .description("Change settings of the swarm")
    .option("--cert-expiry <duration>", "validity period of node certificates")
    .option("--dispatcher-heartbeat <duration>", "time between heartbeats of a node")
    .option("--task-history-limit <n>", "number of finished tasks to keep for each slot")
    .option("--snapshot-interval <n>", "number of Raft log entries between snapshots")
    .option("--max-snapshots <n>", "number of older Raft snapshots to keep")
    .option(
      "--autoscale-prometheus <url>",
      "Prometheus server for the queries of autoscaling, or off",
    )
    .option("--encrypted [true|false]", encryptedHelp)
    .option("--data-path-from <senders>", sendersHelp)
    .option(
      "--log-collector <url>",
      "syslog server for the logs of all tasks: tcp://, tls:// or udp://HOST[:PORT], or off",
    )
    .option(
      "--log-collector-ca <file>",
      "PEM file with the root certificate of a tls:// collector, or off for the public ones",
    )
    .option("--route-nodes <label>", "serve routes only on nodes with this KEY[=VALUE], or on all")
    .option(
      "--route-proxy-protocol <subnets>",
      "addresses of external balancers that send the PROXY protocol, with commas between them, or off",
    )
    .option(
      "--route-trusted-proxies <subnets>",
      "addresses of external proxies whose X-Forwarded-For and X-Forwarded-Proto are trusted, with commas between them, or off",
    )
    .option(
      "--route-max-header-size <size>",
      "maximum header size of a routed request or response: 16k to 256k, or default",
    )
    .option("--autolock [true|false]", "lock managers after a restart until they are given a key")
    .option("--external-ca <spec>", externalCaHelp, collect)
    .action(async (options: UpdateOptions, command: Command) => {
      if (Object.keys(options).length === 0) command.help();
      await update(open(), options);
    });
  addReconnectCommand(swarm, open);
  addCheckCommand(swarm, open);
  addCaCommand(swarm, open);
  addAcmeCommands(swarm, open);
  addAddressCommands(swarm, open);
  addUnlockCommands(swarm, open);
  addBackupCommand(swarm, open);
  addRestoreCommand(swarm, open);
  addResumeCommand(swarm, open);
  addRepositoryCommands(swarm, open);
  addWebhookCommands(swarm, open);
  addSilenceCommands(swarm, open);
  addResetClockCommand(swarm, open);
  addHistoryCommands(swarm, open);
  swarm
    .command("leave")
    .description("Leave the swarm")
    .option("-f, --force", "leave even if this node is a manager")
    .action(async (options: { force?: boolean }) => {
      const session = open();
      await session.client.swarm.leave({ force: options.force ? 1 : 0 });
      session.print("Node left the swarm.");
    });
}

// With --force-new-cluster the daemon treats "0.0.0.0:2377" as unset, because Docker's CLI always sends that default.
// If the user gave it explicitly, send the equivalent "0.0.0.0".
function listenAddressOf({ listenAddr, forceNewCluster }: InitOptions): string {
  const defaultAddress = "0.0.0.0:2377";
  return forceNewCluster && listenAddr === defaultAddress
    ? "0.0.0.0"
    : (listenAddr ?? defaultAddress);
}

async function init(session: Session, options: InitOptions): Promise<void> {
  const spec = withSettings(defaultSpec, options);
  // Zero selects the daemon's default.
  const body = {
    ...addressFields({ ...options, listenAddr: listenAddressOf(options) }),
    DataPathPort: parseCount("--data-path-port", options.dataPathPort ?? "0"),
    DefaultAddrPool: options.defaultAddrPool ?? null,
    SubnetSize: parseCount(
      "--default-addr-pool-mask-length",
      options.defaultAddrPoolMaskLength ?? "0",
    ),
    ForceNewCluster: options.forceNewCluster ?? false,
    Availability: parseChoice("--availability", options.availability, availabilities),
    Spec: { ...spec, CAConfig: { ...spec.CAConfig, ...(await readCaFlags(options)) } },
  };
  if (options.forceNewCluster && Object.keys(networkLabels(options)).length > 0) {
    const text =
      "--force-new-cluster keeps the swarm's settings: give --encrypted and --data-path-from to `skep swarm update` afterwards";
    throw invalidArgument(text);
  }
  if (!options.forceNewCluster) refuseSecondSwarm(session);
  await requireNetworkFlags(session, options);
  const nodeId = await session.client.swarm
    .init(body, { onWarning: session.warn })
    .catch(rethrowWithAddressHint);
  session.print(`Swarm initialized: current node (${nodeId}) is now a manager.\n`);
  const swarm = await session.client.swarm.inspect();
  await printJoinCommand(session, "worker", swarm.JoinTokens.Worker, nodeId);
  session.print(
    "\nTo add a manager to this swarm, run 'skep swarm join-token manager' and follow the instructions.",
  );
  if (body.Spec.EncryptionConfig.AutoLockManagers) await printUnlockKey(session);
}

async function join(session: Session, remote: string, options: JoinOptions): Promise<void> {
  checkTokenFormat(options.token); // throws for a malformed token, before the daemon is called
  const body = {
    RemoteAddrs: [remote],
    JoinToken: options.token,
    ...addressFields(options),
    Availability: parseChoice("--availability", options.availability, availabilities),
  };
  await session.client.swarm.join(body, { onWarning: session.warn }).catch(rethrowWithAddressHint);
  const info = await session.client.system.info();
  const role = info.Swarm.ControlAvailable ? "manager" : "worker";
  session.print(`This node joined a swarm as a ${role}.`);
}

// Adds the name of the flag to errors about addresses, like docker. The daemon does not know the flags.
function rethrowWithAddressHint(error: unknown): never {
  if (!(error instanceof ApiError) || !hasReason(error, "no-address")) throw error;
  throw new ApiError(error.status, `${error.message} - specify one with --advertise-addr`);
}

// Refuses malformed tokens before the first request. A token has the digest of the root certificate and a secret.
function checkTokenFormat(token: string): void {
  if (!/^SWMTKN-1-[0-9a-z]+-[0-9a-z]+$/.test(token)) {
    throw invalid("--token", token, "a token as printed by `skep swarm join-token` on a manager");
  }
}

async function joinToken(
  session: Session,
  text: string,
  options: { rotate?: boolean; quiet?: boolean },
): Promise<void> {
  const role = parseChoice("the role", text, ["worker", "manager"]);
  let swarm = await session.client.swarm.inspect();
  if (options.rotate === true) {
    await updateSwarm(session, swarm, swarm.Spec, `${role}-token`);
    swarm = await session.client.swarm.inspect();
    if (options.quiet !== true) session.print(`Successfully rotated ${role} join token.\n`);
  }
  const token = role === "worker" ? swarm.JoinTokens.Worker : swarm.JoinTokens.Manager;
  if (options.quiet === true) {
    session.print(token);
    return;
  }
  const info = await session.client.system.info();
  await printJoinCommand(session, role, token, info.Swarm.NodeID);
  session.print("");
}

async function printJoinCommand(session: Session, role: string, token: string, managerId: string) {
  const { ManagerStatus } = await session.client.nodes.inspect(managerId);
  session.print(`To add a ${role} to this swarm, run the following command:\n`);
  session.print(`    skep swarm join --token ${token} ${ManagerStatus?.Addr ?? ""}`);
}

async function update(session: Session, options: UpdateOptions): Promise<void> {
  const swarm = await session.client.swarm.inspect();
  const spec = withSettings(swarm.Spec, options);
  spec.Labels = await withCollector(session, spec.Labels, options);
  const caFlags = defined({ externalCa: options.externalCa });
  const body = { ...spec, CAConfig: { ...spec.CAConfig, ...(await readCaFlags(caFlags)) } };
  await requireNetworkFlags(session, options);
  await updateSwarm(session, swarm, body);
  session.print("Swarm updated.");
  const locked = (spec: SwarmSpecJson): boolean => spec.EncryptionConfig.AutoLockManagers;
  if (locked(body) && !locked(swarm.Spec)) await printUnlockKey(session);
}

const defaultSpec: SwarmSpecJson = {
  Name: "default",
  Labels: {},
  Orchestration: {},
  Raft: { ElectionTick: 0, HeartbeatTick: 0 },
  Dispatcher: {},
  CAConfig: {},
  TaskDefaults: {},
  EncryptionConfig: { AutoLockManagers: false },
};

// Applies the flags to the settings.
function withSettings(before: SwarmSpecJson, flags: SettingFlags): SwarmSpecJson {
  const spec = structuredClone(before);
  const prometheus = flags.autoscalePrometheus;
  if (prometheus === "off" || prometheus === "") delete spec.Labels[prometheusLabel];
  else if (prometheus !== undefined) spec.Labels[prometheusLabel] = prometheus;
  spec.Labels = { ...withProxySettings(spec.Labels, flags), ...networkLabels(flags) };
  if (flags.taskHistoryLimit !== undefined) {
    const limit = parseCount("--task-history-limit", flags.taskHistoryLimit);
    spec.Orchestration.TaskHistoryRetentionLimit = limit;
  }
  if (flags.snapshotInterval !== undefined) {
    spec.Raft.SnapshotInterval = parseCount("--snapshot-interval", flags.snapshotInterval);
  }
  if (flags.maxSnapshots !== undefined) {
    spec.Raft.KeepOldSnapshots = parseCount("--max-snapshots", flags.maxSnapshots);
  }
  if (flags.dispatcherHeartbeat !== undefined) {
    const period = parseDuration("--dispatcher-heartbeat", flags.dispatcherHeartbeat);
    spec.Dispatcher.HeartbeatPeriod = period;
  }
  if (flags.certExpiry !== undefined) {
    spec.CAConfig.NodeCertExpiry = parseDuration("--cert-expiry", flags.certExpiry);
  }
  if (flags.autolock !== undefined) {
    spec.EncryptionConfig = { AutoLockManagers: parseAutolock(flags.autolock) };
  }
  return spec;
}
