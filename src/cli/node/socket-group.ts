import { field, isObject, tryJson } from "../../base/json-field.ts";
import type { RemoteHost } from "./remote-host.ts";

/** The group with access to the daemon's socket, and the new daemon.json if that must change. */
export interface SocketGroup {
  readonly group: string;
  readonly config: string | undefined;
}

const configPath = "/etc/skep/daemon.json";

/** Keeps the group that `daemon.json` names, and all its other settings. Throws if the text is not JSON. */
export function planSocketGroup(text: string): SocketGroup {
  const settings = tryJson(text.trim() || "{}");
  if (!isObject(settings))
    throw new Error(`${configPath} is no JSON object.\nRepair or remove it.`);
  const group = field(settings, "group");
  if (typeof group === "string" && group !== "") return { group, config: undefined };
  return { group: "skep", config: `${JSON.stringify({ ...settings, group: "skep" }, null, 2)}\n` };
}

/**
 * Adds the ssh user to the socket's group, because contexts connect without sudo. A running daemon must be restarted if
 * `configPath` changed.
 */
export async function joinSocketGroup(host: RemoteHost, plan: SocketGroup): Promise<void> {
  const group = shellQuote(plan.group);
  const write = `[ -d /etc/skep ] || mkdir -m 755 /etc/skep
    [ ! -e ${configPath} ] || cp -p ${configPath} ${configPath}.new
    printf %s ${shellQuote(plan.config ?? "")} >${configPath}.new
    mv ${configPath}.new ${configPath}`;
  await host.run(`set -e
    getent group ${group} >/dev/null || groupadd --system -- ${group}
    usermod --append --groups ${group} -- ${shellQuote(host.user)}
    ${plan.config === undefined ? "" : write}`);
}

function shellQuote(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}
