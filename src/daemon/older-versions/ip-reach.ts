import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { writeFileAtomic } from "../../base/atomic-file.ts";

/** The ports that the option `ip` applies to: those of the network `bridge`, as in Docker, or all of the node. */
export type IpReach = "bridge" | "all";

/** What the option `ip` means for the ports of services and of other bridges than `bridge`. */
export interface OtherPortsDefault {
  readonly hostIp: string | undefined;
  readonly warnings: readonly string[];
}

/**
 * Pure: earlier versions ignored `ip`, so a node that comes from one with that option may be serving a site on all its
 * addresses. That goes on until somebody decides otherwise.
 */
export function ipReach(facts: { stored: string; isNewNode: boolean; hasIp: boolean }): IpReach {
  return facts.stored === "all" || facts.isNewNode || !facts.hasIp ? "all" : "bridge";
}

/** Decides that and stores it. Call this before a new node gets its engine id. */
export async function settleIpReach(
  dataRoot: string,
  hostIp: string | undefined,
): Promise<OtherPortsDefault> {
  const file = join(dataRoot, "ip-reach");
  const stored = (await readFile(file, "utf8").catch(() => "")).trim();
  const isNewNode = !existsSync(join(dataRoot, "engine-id"));
  if (ipReach({ stored, isNewNode, hasIp: hostIp !== undefined }) === "bridge") {
    const warning = `WARNING: option --ip is in force only for the network bridge. The ports of services and of other networks stay open on all addresses, as before the upgrade. To close them, run "echo all > ${file}" and restart skepd`;
    return { hostIp: undefined, warnings: [warning] };
  }
  // On a full disk, a later start writes it.
  if (stored !== "all") await writeFileAtomic(file, "all\n").catch(() => {});
  return { hostIp, warnings: [] };
}
