import { volumeNotePrefix } from "../../api/syntax/volume-note.ts";
import { previousVersion } from "../../base/version.ts";
import { outdatedVersionOf } from "../../base/version-skew.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { Volume } from "../../gen/skep/Volume.ts";
import { isAhead } from "../node-history.ts";
import { type CopyOnNode, copiesOn, hostnameOf } from "./copies.ts";
import type { HomeChoice, HomeState } from "./home-state.ts";
import type { VolumeView } from "./volume-view.ts";

// Messages that explain why a task is waiting for its volume, and what the user can do. A volume's home is its one
// valid copy.

/** Why tasks cannot use a home; "" if they can, or soon will. */
export function faultNote(view: VolumeView, volume: Volume, state: HomeState): string {
  if (state.kind === "ready" || state.kind === "activating") return "";
  if (state.kind === "unreachable") return unreachableNote(view, volume);
  if (state.kind === "outdated") return outdatedNote(volume);
  if (state.kind === "unfinished") return unfinishedNote(volume.id, state);
  const start = `${volumeNotePrefix(volume.id)} is missing on node ${volume.home?.hostname}`;
  // After the swarm's state has gone back, the copy on another node may be the newest.
  const holders = [...view.all("node")].filter((node) =>
    copiesOn(node, volume.name).some(({ state, isEmpty }) => state === "COPY_ACTIVE" && !isEmpty),
  );
  const elsewhere =
    holders.length > 0 ? `; a copy that was not replaced is on ${nodeListText(holders)}` : "";
  return `${start}: check the node's disk, ${otherCopyAdvice(volume)}${elsewhere}`;
}

/** The message for a home copy that is older than previously reported. */
export function outdatedNote(volume: Volume): string {
  const { id, home } = volume;
  return `${volumeNotePrefix(id)} on node ${home?.hostname} is older than what the cluster has seen of it, as after a restore of the host from a snapshot: bring the newer disk back, ${backupAdvice(volume)}, or go on with the older data with "skep volume use ${id} ${home?.hostname}"`;
}

/** For a copy that `skep adopt` has not finished. */
export function unfinishedNote(id: string, { node, copy }: CopyOnNode): string {
  return `${volumeNotePrefix(id)} on node ${hostnameOf(node)} ${unfinishedText(copy.unfinishedAdoption ?? "")}`;
}

/** The part of that message after the volume's name. */
export function unfinishedText(project: string): string {
  return `is an unfinished copy of Docker's, so nothing starts with it: stop its containers in Docker, and run "skep adopt ${project}" again`;
}

/** Explains why `skep adopt` skips a volume. */
export function ownDataText(name: string, project: string): string {
  return `Skep has used its volume of that name, which is never overwritten; to give up its data, remove its services, run "skep volume rm --cluster ${name}", and then "skep adopt ${project}" again`;
}

/** The message for a volume without a home; undefined unless the user must choose a copy. */
export function undecidedNote({ id }: Volume, choice: HomeChoice): string | undefined {
  const advice = `choose with "skep volume use ${id} NODE", or add --empty for a new one`;
  if (choice.kind === "unknown") {
    const first = choice.nodes.some(isAhead) ? 'run "skep swarm accept-state"' : "start Skep there";
    return `${volumeNotePrefix(id)} may be on ${nodeListText(choice.nodes)}, whose volumes are not known yet: ${first}, ${advice}`;
  }
  if (choice.kind !== "undecided") return undefined;
  const { copies } = choice;
  if (copies.length === 0) {
    return `${volumeNotePrefix(id)} may have got data after the swarm's backup was made: restore it with "skep volume restore ${id}", or begin without data with "skep volume use ${id} NODE --empty"`;
  }
  const situation =
    copies.length === 1 ? "was removed, but an older copy is" : "has different copies";
  return `${volumeNotePrefix(id)} ${situation} on ${nodeListText(copies.map(({ node }) => node))}: ${advice}`;
}

/** Lists the hostnames of up to five nodes. */
export function nodeListText(nodes: readonly Node[]): string {
  const names = nodes.slice(0, 5).map(hostnameOf);
  return `${names.join(", ")}${nodes.length > names.length ? " and others" : ""}`;
}

/** The start of a sentence about a volume with a home. */
export function homeLocationText({ id, home }: Volume): string {
  return `${volumeNotePrefix(id)} is on node ${home?.hostname}`;
}

/** Says where a volume is whose node is down or was removed. */
export function unreachableText(view: VolumeView, volume: Volume): string {
  const node = view.get("node", volume.home?.nodeId ?? "");
  return `${homeLocationText(volume)}, which ${node ? "is down" : "was removed"}`;
}

/** What a user can do about such a volume. */
export function unreachableAdvice(view: VolumeView, volume: Volume): string {
  const node = view.get("node", volume.home?.nodeId ?? "");
  if (outdatedVersionOf(node?.description?.engine?.engineVersion) !== undefined)
    return `upgrade Skep there to ${previousVersion} first. Only if the data is gone, ${otherCopyAdvice(volume)}`;
  // Discourage switching to another copy, which would lack the data that the task is still writing.
  if (isHostAnswering(view, volume))
    return `start skepd there, or repair its link to the managers. Only if the data is gone, switch that host off, and ${otherCopyAdvice(volume)}`;
  return `${node ? "bring the node back" : "let that host join again"}, ${otherCopyAdvice(volume)}`;
}

/** Whether the volume's node is down, but its host can be reached. */
export function isHostAnswering(view: VolumeView, { home, outage }: Volume): boolean {
  return Boolean(view.get("node", home?.nodeId ?? "")?.status?.hostAnswers || outage?.isAnswering);
}

function unreachableNote(view: VolumeView, volume: Volume): string {
  const risk = isHostAnswering(view, volume)
    ? ", but its host answers, so its tasks may still write"
    : "";
  return `${unreachableText(view, volume)}${risk}: ${unreachableAdvice(view, volume)}`;
}

function otherCopyAdvice(volume: Volume): string {
  return `${backupAdvice(volume)}, or take another or an empty copy with "skep volume use ${volume.id} NODE [--empty]"`;
}

// Even if the swarm knows of no backup, the repository may have one: taken after the state from which the swarm was
// restored, or of a removed volume with this name.
function backupAdvice({ id, backups }: Volume): string {
  return backups?.lastAt
    ? `restore a backup with "skep volume restore ${id}"`
    : `look for a backup with "skep volume backups ${id}" (the swarm knows of none)`;
}
