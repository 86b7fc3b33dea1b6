import { masksOf } from "../../api/syntax/variables/mask.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { stackOfSpec } from "../../model/releases.ts";

/**
 * Redacts all values of a stack task's spec from an error message, for the node's log. A node cannot tell which values
 * came from the stack's stored variables. The task status carries the full error, in which the leader redacts only
 * those.
 */
export function redactTaskError({ spec, serviceAnnotations }: Task, message: string): string {
  if (!spec?.container || stackOfSpec({ annotations: serviceAnnotations }) === "") return message;
  const { image, command, args, user, dir, hostname, env, mounts } = spec.container;
  const masks = masksOf([
    ...[image, ...image.split(/[:@/]/), ...command, ...args, ...user.split(":"), dir, hostname],
    ...env.map((text) => text.replace(/^[^=]*=?/, "")),
    ...mounts.flatMap(({ source, volume }) => [
      source,
      ...Object.values(volume?.driverOptions ?? {}),
    ]),
    ...Object.values(spec.logDriver?.options ?? {}),
  ]);
  return masks.message(message);
}
