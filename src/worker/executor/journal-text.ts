import { maskOf } from "../../api/syntax/variables/mask.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { stackOfSpec } from "../../model/releases.ts";

/**
 * Pure: an error without what it quotes of the spec of a stack's task. A node does not know which parts came from
 * stored variables. The task's status has the error in which the leader hides only those.
 */
export function journalText({ spec, serviceAnnotations }: Task, message: string): string {
  if (!spec?.container || stackOfSpec({ annotations: serviceAnnotations }) === "") return message;
  const { image, command, args, user, dir, hostname, env, mounts } = spec.container;
  return maskOf([
    ...[image, ...image.split(/[:@/]/), ...command, ...args, ...user.split(":"), dir, hostname],
    ...env.map((text) => text.replace(/^[^=]*=?/, "")),
    ...mounts.flatMap(({ source, volume }) => [
      source,
      ...Object.values(volume?.driverOptions ?? {}),
    ]),
    ...Object.values(spec.logDriver?.options ?? {}),
  ])(message);
}
