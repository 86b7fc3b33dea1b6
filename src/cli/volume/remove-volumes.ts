import { isTracked, type RemovedCopyJson } from "../../api/wire/cluster-volume.ts";
import { failedPrecondition } from "../../base/errors.ts";
import { formatBytes } from "../../base/size.ts";
import { escapeControl } from "../../client/text/escape-control.ts";
import { shortId } from "../../client/text/units.ts";
import { nodeRefOf } from "../../operations/nodes/node-ref.ts";
import { removeVolume } from "../../operations/volumes/remove-volumes.ts";
import { invalid } from "../../project/values/values.ts";
import { forEachName, type Session } from "../session.ts";

/** How long a node-local volume command waits for the leader. */
const lookupMsMax = 3_000;

/** Runs `volume rm --cluster`. */
export async function removeClusterVolumes(
  session: Session,
  names: readonly string[],
  options: { readonly force?: boolean; readonly copy?: string },
): Promise<void> {
  const copy = parseCopy(options.copy);
  await forEachName(session, names, async (name) => {
    const copies = await removeVolume(session, name, { ...options, copy });
    return copy === undefined || copies === undefined ? name : copies.map(copyLine).join("\n");
  });
}

/** Runs `volume prune --cluster`. Without `force` it only lists what it would remove. */
export async function pruneClusterVolumes(
  session: Session,
  all: boolean,
  force: boolean,
): Promise<void> {
  const query = { all, dryRun: !force };
  const { Copies, Skipped = [] } = await session.client.clusterVolumes.prune(query);
  for (const { Volume, ID, Hostname } of Skipped) {
    const text = `the copy of volume ${Volume} on ${Hostname} is kept, because it may have writes that the volume lacks; delete it with "skep volume rm --cluster --copy ${shortId(ID)} ${Volume}"`;
    session.warn(escapeControl(text));
  }
  for (const copy of Copies) session.print(copyLine(copy));
  const total = formatBytes(Copies.reduce((sum, { Size }) => sum + Size, 0));
  if (!force && Copies.length > 0) {
    throw failedPrecondition(
      `this removes the copies above and their data (${total}); confirm it with --force`,
    );
  }
  session.print(`Total reclaimed space: ${total}`);
}

/** Checks the value of `--copy`. Throws INVALID_ARGUMENT. */
export function parseCopy(text: string | undefined): string | undefined {
  if (text === undefined || /^\w{1,64}$/.test(text)) return text;
  throw invalid("--copy", text, "the ID of a copy, as `skep volume ls --cluster` shows it");
}

/** A hint that names the other nodes with this volume. Undefined if there are none, or if the lookup fails. */
export async function otherNodesHint(
  session: Session,
  name: string,
  verb: "rm" | "inspect",
  { isForced = false } = {},
): Promise<string | undefined> {
  try {
    const signal = AbortSignal.timeout(lookupMsMax);
    const volumes = await session.client.clusterVolumes.inspect(name, { signal });
    const self = await nodeRefOf(session, "self");
    // A volume without a node exists only as stale copies.
    const hosts = volumes
      .flatMap<{ NodeID: string; Hostname: string }>((volume) =>
        volume.NodeID === "" ? volume.StaleCopies : [volume],
      )
      .filter(({ NodeID }) => NodeID !== self)
      .map(({ Hostname }) => Hostname);
    if (hosts.length === 0) return undefined;
    // The response to a forced removal does not reveal whether this node had the volume.
    const where = isForced ? "is still on" : "is not on this node, but on";
    const text = `volume ${name} ${where} ${hosts.join(", ")}; use "skep volume ${verb} --cluster ${name}"`;
    const used = verb === "rm" ? volumes.find(({ Users }) => Users.length > 0) : undefined;
    if (used === undefined) return text;
    const reset = isTracked(used)
      ? `, or "skep volume use ${used.ID} ${used.Hostname} --empty" to set its data aside`
      : "";
    return `${text} once ${used.Users.join(", ")} no longer has it${reset}`;
  } catch {
    return undefined;
  }
}

function copyLine({ Volume, ID, Hostname, Size }: RemovedCopyJson): string {
  return escapeControl(`${Volume}: copy ${shortId(ID)} on ${Hostname}, ${formatBytes(Size)}`);
}
