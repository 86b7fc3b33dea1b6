import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { writeFileAtomic } from "../../base/atomic-file.ts";

/**
 * Which published ports the option `--ip` applies to: only those of the network `bridge`, as in Docker, or all on the
 * node.
 */
export type IpReach = "bridge" | "all";

/** The default host IP for the ports of services and of networks other than `bridge`. */
export interface OtherPortsDefault {
  readonly hostIp: string | undefined;
  readonly warnings: readonly string[];
}

/**
 * A data root without the file `ip-reach` is of a release that ignored `--ip`, so a node with that option may be serving
 * a site on all its addresses. It keeps doing so until the operator opts in.
 */
export function ipReach(inputs: { stored: string; isNewNode: boolean; hasIp: boolean }): IpReach {
  return inputs.stored === "all" || inputs.isNewNode || !inputs.hasIp ? "all" : "bridge";
}

/**
 * Decides the scope of `--ip` and persists it. Call this before the engine ID is created, as its absence marks a new
 * node.
 */
export async function resolveIpReach(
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
  // If the disk is full, a later start writes the file.
  if (stored !== "all") await writeFileAtomic(file, "all\n").catch(() => {});
  return { hostIp, warnings: [] };
}
