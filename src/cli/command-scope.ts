import type { Command } from "commander";
import type { Endpoint } from "../client/connection/endpoint.ts";

/** On another host than the user means, these would do harm. */
const ofHost =
  /^(swarm (init|join|leave|unlock|restore)|(volume|image) (rm|prune)|rmi|system dial-stdio)$/;
/** These concern one node, which need not be a manager. */
const ofNode =
  /^(ps|inspect|info|version|images|commit|image (ls|inspect)|volume (ls|inspect|create)|builder prune|system doctor)$/;

/** How closely a command is bound to the host that its context was made with. */
export function scopeOf(command: Command): Endpoint["scope"] {
  const words: string[] = [];
  for (let at = command; at.parent !== null; at = at.parent) words.unshift(at.name());
  const name = words.join(" ");
  const { cluster, local, list } = command.opts();
  if (cluster) return undefined;
  if (!list && (ofHost.test(name) || (local && name === "system prune"))) return "host";
  return ofNode.test(name) || local || list ? "node" : undefined;
}
