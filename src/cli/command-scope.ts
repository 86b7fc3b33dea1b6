import type { Command } from "commander";
import type { Endpoint } from "../client/connection/endpoint.ts";

/** Commands that would do harm if they ran on a different host than the user intended. */
const hostBoundCommands =
  /^(swarm (init|join|reconnect|claim|accept-state|leave|unlock|restore)|(volume|image) (rm|prune)|rmi|system dial-stdio)$/;
/** Commands that apply to a single node, which need not be a manager. */
const nodeLocalCommands =
  /^(ps|inspect|info|version|images|commit|image (ls|inspect)|volume (ls|inspect|create)|builder prune|system doctor)$/;

/**
 * How strictly a command is bound to the context's original host. "host" never fails over, "node" prefers that host
 * while it is in the swarm, and undefined means that any manager will do.
 */
export function scopeOf(command: Command): Endpoint["scope"] {
  const words: string[] = [];
  for (let current = command; current.parent !== null; current = current.parent)
    words.unshift(current.name());
  const name = words.join(" ");
  const flags = command.opts<{ cluster?: boolean; local?: boolean; list?: boolean }>();
  if (flags.cluster) return undefined;
  // `swarm restore --list` only reads.
  if (flags.list) return "node";
  const isLocalPrune = flags.local && name === "system prune";
  if (hostBoundCommands.test(name) || isLocalPrune) return "host";
  return nodeLocalCommands.test(name) || flags.local ? "node" : undefined;
}
