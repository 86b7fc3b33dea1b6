import type { NodeReport } from "../gen/skep/NodeReport.ts";
import type { RoleRule } from "./roles.ts";

/** The largest message in bytes. Store entries and Raft batches are much smaller. */
export const messageBytesMax = 64 * 1024 * 1024;

/** A connection is closed after its peer has been unresponsive for this long. */
export const silenceMsMax = 4_000;

/** Options of servers and clients. The flow-control window of 1 MiB suits snapshots. */
export const transportOptions = {
  "grpc.max_send_message_length": messageBytesMax,
  "grpc.max_receive_message_length": messageBytesMax,
  "grpc.enable_channelz": 0,
  "grpc-node.flow_control_window": 1024 * 1024,
} as const;

/**
 * Client keepalives are infrequent and lenient. Otherwise a briefly overloaded node would lose its connections, and
 * reconnecting would add to its load. The kernel detects a dead host after `silenceMsMax`, and the other managers
 * report when a hung leader has been replaced.
 *
 * A server must detect a dead connection as fast as the client does, because the client's kernel keeps retransmitting
 * data after the client has given up. If the server still had the connection when a partition heals, it would execute a
 * request that the client has reported as failed.
 */
export const callerOptions = {
  ...transportOptions,
  "grpc.keepalive_time_ms": 20_000,
  "grpc.keepalive_timeout_ms": 20_000,
} as const;

/** These pings detect a suspended server as fast as a dead host. */
export const frequentPings = {
  "grpc.keepalive_time_ms": silenceMsMax / 2,
  "grpc.keepalive_timeout_ms": silenceMsMax / 2,
} as const;

/**
 * The largest request in bytes from a caller that has no certificate or may not call the method. A request to
 * join has about 2 KiB.
 */
export const anonymousBytesMax = 64 * 1024;

/** The maximum number of connections without a certificate. Each may have four active calls. */
export const anonymousConnectionsMax = 512;

/**
 * The limits for connections without a certificate. A joining node only needs two short calls. Idle
 * connections are closed after 10 s, and all others after a minute.
 */
export const anonymousOptions = {
  "grpc.max_send_message_length": messageBytesMax,
  "grpc.max_receive_message_length": anonymousBytesMax,
  "grpc.max_concurrent_streams": 4,
  "grpc.max_connection_idle_ms": 10_000,
  "grpc.max_connection_age_ms": 60_000,
  "grpc.max_connection_age_grace_ms": 10_000,
  "grpc.enable_channelz": 0,
} as const;

const mebibyte = 1024 * 1024;

/** The methods for which workers may send more than `anonymousBytesMax`. */
const workerBytesMax: ReadonlyMap<string, number> = new Map([
  ["Dispatcher.Session", mebibyte], // the node's description
  ["Dispatcher.UpdateNodeDescription", mebibyte],
  ["Dispatcher.Report", reportBytesMax("adoption")], // the largest kind of report
  ["Dispatcher.StreamTaskStatus", 16 * mebibyte], // up to 1,000 statuses
  ["ImageCatalog.FindNeededImages", mebibyte], // up to 500 images
  ["LogBroker.PublishLogs", 16 * mebibyte], // up to 100 lines in each message
]);

/**
 * The largest request in bytes that a method accepts from permitted callers. Only managers may send requests
 * of any size.
 */
export function requestBytesMax(method: string, rule: RoleRule): number {
  const isForManagers =
    rule === "manager" || (typeof rule !== "string" && !rule.includes("worker"));
  return isForManagers ? messageBytesMax : (workerBytesMax.get(method) ?? anonymousBytesMax);
}

export function reportBytesMax(kind: NodeReport["kind"]): number {
  if (kind === "adoption") return 16 * mebibyte; // secrets and configs
  return kind === "probes" ? mebibyte : anonymousBytesMax; // up to 256 results
}
