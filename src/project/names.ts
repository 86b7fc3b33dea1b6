import { createHash } from "node:crypto";
import { ClusterError } from "../base/errors.ts";

/** The label that holds the name of an object's stack. Docker uses the same one, so both see each other's stacks. */
export const stackLabel = "com.docker.stack.namespace";

/** Docker's label for the image name in the compose file, without the resolved digest. */
export const imageLabel = "com.docker.stack.image";

/** The name of a stack's object: "shop_web" for "web" in the stack "shop". */
export function scopedName(stack: string, name: string): string {
  return `${stack}_${name}`;
}

/**
 * What follows the stack's prefix in the name of a service or network. That is the key itself, unless the name would
 * be no DNS label: Compose also takes dots, and any length. A hash keeps shortened keys apart.
 */
export function fittedKey(stack: string, key: string): string {
  const room = 63 - scopedName(stack, "").length;
  if (key.length <= room && /^[\w-]*[a-zA-Z0-9]$/.test(key)) return key;
  const hash = createHash("sha256").update(key).digest("hex").slice(0, 6);
  return `${key.replaceAll(".", "-").slice(0, Math.max(0, room - 7))}-${hash}`;
}

/** The name of the service that has this key in the compose file. */
export function serviceNameOf(stack: string, key: string): string {
  return scopedName(stack, fittedKey(stack, key));
}

/** The name of a top-level object in the cluster: its `name`, or else its key with the stack's prefix. */
export function objectName(stack: string, key: string, object: { readonly name?: string }): string {
  return object.name ?? scopedName(stack, key);
}

/** Throws INVALID_ARGUMENT when a name is not valid as the prefix of service names. */
export function checkStackName(name: string): string {
  if (/^[a-zA-Z0-9][a-zA-Z0-9_-]*$/.test(name)) return name;
  throw new ClusterError(
    "INVALID_ARGUMENT",
    `"${name}" cannot be the name of a stack: use letters, digits, _ and -`,
  );
}

/** Adds the stack label to labels. */
export function stackLabels(
  stack: string,
  labels: Readonly<Record<string, string>> = {},
): Record<string, string> {
  return { ...labels, [stackLabel]: stack };
}

/** Compares strings by code units, so that the order does not depend on the locale. */
export function byText(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}
