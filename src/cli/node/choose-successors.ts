import type { NodeJson } from "../../api/wire/node.ts";
import { errorMessage } from "../../base/errors.ts";
import { checkPortsFrom, whileListening } from "./closed-ports.ts";
import type { NodeLogins } from "./node-logins.ts";
import { promotableWorkers } from "./plan-managers.ts";
import { choosePort } from "./plan-nodes.ts";
import type { RemoteHost } from "./remote-host.ts";
import { nodeDisplayName } from "./upgrade-order.ts";

/**
 * Chooses up to `count` workers to promote, whose manager port is reachable from an existing manager and from `others`.
 * Throws if a closed port or failed login leaves fewer than `count`.
 */
export async function chooseWorkersToPromote(
  logins: NodeLogins,
  nodes: readonly NodeJson[],
  count: number,
  others: readonly RemoteHost[] = [],
): Promise<NodeJson[]> {
  const chosen: NodeJson[] = [];
  const problems: string[] = [];
  for (const node of promotableWorkers(nodes)) {
    if (chosen.length >= count) break;
    try {
      const host = await logins.hostOf(node);
      const manager = await logins.anyManager(nodes);
      const endpoint = {
        ...host,
        ip: host.daemon?.nodeIp || host.reachedIp,
        port: choosePort(host),
      };
      await whileListening([endpoint], (ports) =>
        checkPortsFrom([...others, ...(manager ? [manager.remote] : [])], ports),
      );
      chosen.push(node);
    } catch (error) {
      problems.push(`${nodeDisplayName(node)} cannot become a manager:\n${errorMessage(error)}`);
    }
  }
  if (chosen.length < count && problems.length > 0) throw new Error(problems.join("\n"));
  return chosen;
}
