import type { Node } from "../../gen/skep/Node.ts";
import type { RestoreLimit } from "../../gen/skep/RestoreLimit.ts";
import type { Volume } from "../../gen/skep/Volume.ts";
import { inventoryOf } from "../volumes/copies.ts";

// The node that makes a backup finds what a restore cannot keep. It records that in the tags of the backup's receipt,
// and reports it to the leader.

/** The name of the tags "limit=FILE_SYSTEM:REASON". */
export const limitTagName = "limit";

export function limitTags(limits: readonly RestoreLimit[]): string[] {
  return limits.map(
    ({ fileSystem, reason }) => `${limitTagName}=${fileSystem}:${encodeURIComponent(reason)}`,
  );
}

/** Reads the values of those tags. */
export function parseLimitTags(values: readonly string[]): RestoreLimit[] {
  return values.map((value) => {
    const [fileSystem = "", encoded = ""] = value.split(":");
    // Unlike decodeURIComponent, this accepts any text.
    return { fileSystem, reason: new URLSearchParams(`r=${encoded}`).get("r") ?? "" };
  });
}

/** Why the volume's last backup can be restored exactly on none of the other nodes; "" if it may be on one. */
export function unavoidableLossOf(nodes: Iterable<Node>, { backups, home }: Volume): string {
  const limits = backups?.result?.limits?.limits ?? [];
  if (limits.length === 0) return "";
  const reasonOn = (name: string | undefined) =>
    limits.find(({ fileSystem }) => fileSystem === "" || fileSystem === name)?.reason ?? "";
  const reasons = [...nodes]
    .filter(({ id }) => id !== home?.nodeId)
    .map((node) => reasonOn(inventoryOf(node)?.fileSystem));
  return reasons.includes("") ? "" : (reasons[0] ?? reasonOn(""));
}
