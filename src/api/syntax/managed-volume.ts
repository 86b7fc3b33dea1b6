import { createHash } from "node:crypto";
import { posix } from "node:path";

/**
 * What follows the stack's prefix in the name of the volume that keeps a path for which the compose file names none:
 * `- /data`, or a VOLUME of the image. `service` is the key in that file. Data lies under these names, so they never change.
 */
export function managedVolumeKey(service: string, target: string, renewal = ""): string {
  const path = posix.resolve("/", target);
  const hash = createHash("sha256")
    .update(path + renewal)
    .digest("hex")
    .slice(0, 6);
  const word = posix.basename(path).replace(/[^\w.-]/g, "");
  return `${service}-${word.slice(0, 40)}-${hash}`;
}

/** The whole name of that volume for one replica. The first has no number, and neither has a global service. */
export function managedVolumeName(
  stack: string,
  service: string,
  target: string,
  slot = 1,
  renewal = "",
): string {
  return `${stack}_${managedVolumeKey(service, target, renewal)}${slot > 1 ? `-${slot}` : ""}`;
}

/** On such a volume, unless the compose file has `- /data` for it: the path in the container. */
export const managedLabel = "skep.kept";

/** On a service: the labels of `x-skep-backup` for such volumes, written like the query of a URL. */
export const managedBackupLabel = "skep.kept.backup";

/** The path that a volume with these labels keeps. */
export function managedPathIn(labels: Readonly<Record<string, string>>): string | undefined {
  return labels[managedLabel];
}

/** On a container: a text that each `deploy -V` changes, and with it the names of these volumes. */
export const renewalLabel = "skep.kept.renewal";

export function renewalIn(labels: Readonly<Record<string, string>> = {}): string {
  return labels[renewalLabel] ?? "";
}

/** On a volume with files that Skep has replaced: the volume, or the path of the host, in which they were. */
export const asideLabel = "skep.aside";

export function asideOriginIn(labels: Readonly<Record<string, string>>): string | undefined {
  return labels[asideLabel];
}

/** On a container: the writable project files that it shares with other services, written like the query of a URL. */
export const sharedFilesLabel = "skep.kept.shared";

/** For the path of each shared file in the container, the name of its volume without the stack's prefix. */
export function sharedFilesIn(labels: Readonly<Record<string, string>> = {}): Map<string, string> {
  const text = labels[sharedFilesLabel];
  const entries = text === undefined ? [] : [...new URLSearchParams(text)];
  return new Map(entries.filter(([, key]) => /^[\w.-]+-[0-9a-f]{6}$/.test(key)));
}

/** The reverse of `sharedFilesIn`. */
export function sharedFilesLabels(files: ReadonlyMap<string, string>): Record<string, string> {
  const query = new URLSearchParams([...files]);
  query.sort();
  return files.size === 0 ? {} : { [sharedFilesLabel]: query.toString() };
}
