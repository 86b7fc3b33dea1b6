import { noteOn } from "../../api/syntax/volume-note.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { Volume } from "../../gen/skep/Volume.ts";
import { type HeldCopy, hostnameOf } from "./copies.ts";
import type { Choice, HomeState } from "./home-state.ts";
import type { VolumeView } from "./volume-view.ts";

// The sentences that tell users why a task waits for its volume, and what they can do.

/** Why tasks cannot use a home; "" if they can, or soon will. */
export function faultNote(view: VolumeView, volume: Volume, state: HomeState): string {
  if (state.kind === "ready" || state.kind === "activating") return "";
  if (state.kind === "unreachable") return unreachableNote(view, volume);
  if (state.kind === "outdated") return outdatedNote(volume);
  if (state.kind === "unfinished") return unfinishedNote(volume.id, state);
  const start = `${noteOn(volume.id)} is missing on node ${volume.home?.hostname}`;
  return `${start}: check the node's disk, ${otherCopyWays(volume)}`;
}

/** For a home that has gone back in time. */
export function outdatedNote(volume: Volume): string {
  const { id, home } = volume;
  return `${noteOn(id)} on node ${home?.hostname} is older than what the cluster has seen of it, as after a restore of the host from a snapshot: bring the newer disk back, ${backupWay(volume)}, or go on with the older data with "skep volume use ${id} ${home?.hostname}"`;
}

/** For a copy that `skep adopt` has not finished. */
export function unfinishedNote(id: string, { node, copy }: HeldCopy): string {
  return `${noteOn(id)} on node ${hostnameOf(node)} ${unfinishedText(copy.unfinishedAdoption ?? "")}`;
}

/** What follows the name of such a volume. */
export function unfinishedText(project: string): string {
  return `is an unfinished copy of Docker's, so nothing starts with it: stop its containers in Docker, and run "skep adopt ${project}" again`;
}

/** Why `skep adopt` leaves a volume alone. */
export function ownDataText(name: string, project: string): string {
  return `Skep has used its volume of that name, which is never overwritten; to give up its data, remove its services, run "skep volume rm --cluster ${name}", and then "skep adopt ${project}" again`;
}

/** For a volume without a home; undefined unless the user must choose one. */
export function undecidedNote({ id }: Volume, choice: Choice): string | undefined {
  const ways = `choose with "skep volume use ${id} NODE", or add --empty for a new one`;
  if (choice.kind === "unknown") {
    return `${noteOn(id)} may be on ${listOf(choice.nodes)}, where Skep is too old to tell: upgrade it there, ${ways}`;
  }
  if (choice.kind !== "undecided") return undefined;
  const { copies } = choice;
  if (copies.length === 0) {
    return `${noteOn(id)} may have got data after the swarm's backup was made: restore it with "skep volume restore ${id}", or begin without data with "skep volume use ${id} NODE --empty"`;
  }
  const what = copies.length === 1 ? "was removed, but an older copy is" : "has different copies";
  return `${noteOn(id)} ${what} on ${listOf(copies.map(({ node }) => node))}: ${ways}`;
}

/** The names of some of the nodes. */
export function listOf(nodes: readonly Node[]): string {
  const names = nodes.slice(0, 5).map(hostnameOf);
  return `${names.join(", ")}${nodes.length > names.length ? " and others" : ""}`;
}

/** The start of a sentence about a volume with a home. */
export function whereIs({ id, home }: Volume): string {
  return `${noteOn(id)} is on node ${home?.hostname}`;
}

function unreachableNote(view: VolumeView, volume: Volume): string {
  const node = view.get("node", volume.home?.nodeId ?? "");
  // Another copy would lack what the task is still writing.
  if (node?.status?.hostAnswers)
    return `${whereIs(volume)}, which is down, but its host answers, so its tasks may still write: start skepd there, or repair its link to the managers. Only if the data is gone, ${otherCopyWays(volume)}`;
  const isRemoved = node === undefined;
  const [state, remedy] = isRemoved
    ? ["was removed", "let that host join again"]
    : ["is down", "bring the node back"];
  return `${whereIs(volume)}, which ${state}: ${remedy}, ${otherCopyWays(volume)}`;
}

function otherCopyWays(volume: Volume): string {
  return `${backupWay(volume)}, or take an older or empty copy with "skep volume use ${volume.id} NODE [--empty]"`;
}

// The repository may have backups that are newer than a restored swarm, or those of a removed volume with this name.
function backupWay({ id, backups }: Volume): string {
  return backups?.lastAt
    ? `restore a backup with "skep volume restore ${id}"`
    : `look for a backup with "skep volume backups ${id}" (the swarm knows of none)`;
}
