import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";

/** An X-Registry-Auth header without credentials. An empty one would keep those of the service. */
const noCredentials = Buffer.from("{}").toString("base64");

/**
 * Pure: a spec without credentials gets those of the `stored` one, unless its image is from another registry. They may
 * be an administrator's, and must not go to a registry that somebody else has chosen.
 */
export function withStoredLogin(spec: ServiceSpec, stored: ServiceSpec | null): ServiceSpec {
  const [wanted, before] = [spec.task?.container, stored?.task?.container];
  if (!spec.task || wanted?.registryAuth !== "" || !before?.registryAuth) return spec;
  const isSame = registryOf(wanted.image) === registryOf(before.image);
  const registryAuth = isSame ? before.registryAuth : noCredentials;
  return { ...spec, task: { ...spec.task, container: { ...wanted, registryAuth } } };
}

function registryOf(image: string): string {
  return /^([^/]*[.:][^/]*|localhost)\//.exec(image)?.[1] ?? "docker.io";
}
