import type { Network } from "../../gen/skep/Network.ts";
import type { Service } from "../../gen/skep/Service.ts";

/**
 * The spec of an object that is being removed, with a changed name. So the old name can be used again immediately, as
 * in Swarm.
 */
export function withFreedName<T extends Service | Network>({ id, spec }: T): T["spec"] {
  if (!spec?.annotations) return spec;
  const name = `${spec.annotations.name}.removed.${id}`;
  return { ...spec, annotations: { ...spec.annotations, name } };
}
