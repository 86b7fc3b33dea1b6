import { field, isObject, tryJson } from "../../base/json-field.ts";
import type { RemoteHost } from "./remote-host.ts";

/** The group that may use the daemon's socket, and the daemon's new configuration if it needs one for that. */
export interface SocketGroup {
  readonly group: string;
  readonly config: string | undefined;
}

const config = "/etc/skep/daemon.json";

/** Pure: keeps the group that `daemon.json` names, and all its other settings. Throws if the text is not JSON. */
export function planSocketGroup(text: string): SocketGroup {
  const settings = tryJson(text.trim() || "{}");
  if (!isObject(settings)) throw new Error(`${config} is no JSON object.\nRepair or remove it.`);
  const group = field(settings, "group");
  if (typeof group === "string" && group !== "") return { group, config: undefined };
  return { group: "skep", config: `${JSON.stringify({ ...settings, group: "skep" }, null, 2)}\n` };
}

/** Lets the login use the socket without sudo, as a context must. A daemon that runs needs a restart for a new `config`. */
export async function joinSocketGroup(host: RemoteHost, plan: SocketGroup): Promise<void> {
  const group = quoted(plan.group);
  const write = `[ -d /etc/skep ] || mkdir -m 755 /etc/skep
    [ ! -e ${config} ] || cp -p ${config} ${config}.new
    printf %s ${quoted(plan.config ?? "")} >${config}.new
    mv ${config}.new ${config}`;
  await host.run(`set -e
    getent group ${group} >/dev/null || groupadd --system -- ${group}
    usermod --append --groups ${group} -- ${quoted(host.user)}
    ${plan.config === undefined ? "" : write}`);
}

function quoted(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}
