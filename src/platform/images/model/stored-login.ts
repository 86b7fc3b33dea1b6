import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";

/** An X-Registry-Auth header that explicitly has no credentials. An empty header would mean "keep the stored ones". */
const noCredentials = Buffer.from("{}").toString("base64");

/**
 * Copies the stored registry credentials into a spec that has none, unless its image is from a different registry. The
 * credentials may be an administrator's, and must not leak to a registry chosen by someone else.
 */
export function withStoredLogin(spec: ServiceSpec, stored: ServiceSpec | null): ServiceSpec {
  const [requested, before] = [spec.task?.container, stored?.task?.container];
  if (!spec.task || requested?.registryAuth !== "" || !before?.registryAuth) return spec;
  const isSameRegistry = registryOf(requested.image) === registryOf(before.image);
  const registryAuth = isSameRegistry ? before.registryAuth : noCredentials;
  return { ...spec, task: { ...spec.task, container: { ...requested, registryAuth } } };
}

/** As in Docker, the first path component is a registry if it has a dot or a colon, or is "localhost". */
function registryOf(image: string): string {
  return /^([^/]*[.:][^/]*|localhost)\//.exec(image)?.[1] ?? "docker.io";
}
