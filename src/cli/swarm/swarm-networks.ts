import { encryptedLabel, parseSenders, sendersLabel } from "../../api/syntax/network-settings.ts";
import { requireSkepd } from "../../client/connection/require-skepd.ts";
import { parseBoolean } from "../../project/values/values.ts";
import type { Session } from "../session.ts";

export interface NetworkFlags {
  readonly encrypted?: string | boolean;
  readonly dataPathFrom?: string;
}

export const encryptedHelp = "send the traffic of all networks between nodes through WireGuard";
export const sendersHelp = "who may send VXLAN packets: nodes[,SUBNET...] or any";

/** The labels of the swarm that the flags set. */
export function networkLabels({ encrypted, dataPathFrom }: NetworkFlags): Record<string, string> {
  if (dataPathFrom !== undefined) parseSenders(dataPathFrom, "--data-path-from");
  return {
    ...(encrypted !== undefined && { [encryptedLabel]: String(parseEncrypted(encrypted)) }),
    ...(dataPathFrom !== undefined && { [sendersLabel]: dataPathFrom }),
  };
}

function parseEncrypted(value: string | boolean): boolean {
  return parseBoolean("--encrypted", String(value));
}

/** Throws if the daemon is dockerd, which would silently ignore the labels of these flags. */
export async function requireNetworkFlags({ client }: Session, flags: NetworkFlags): Promise<void> {
  if (Object.keys(networkLabels(flags)).length === 0) return;
  await requireSkepd(client, "--encrypted and --data-path-from");
}
