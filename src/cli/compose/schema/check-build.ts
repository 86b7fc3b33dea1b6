import { isAbsolute } from "node:path";
import type { Problems } from "../problems.ts";
import { locationOf, type Project, type ProjectService } from "./project.ts";

/** Pure: reports what cannot be built as it is written. */
export function checkBuild(service: ProjectService, project: Project, problems: Problems): void {
  const { build, image = "" } = service.fields;
  if (build === undefined) return;
  const error = (key: string, text: string): void =>
    problems.error(
      locationOf(service, "build", key),
      `services.${service.name}.build.${key} ${text}`,
    );
  if (build.context !== undefined && !isAbsolute(build.context)) {
    error("context", "is a URL, which is not supported: clone it, and name the folder");
  }
  if (build.dockerfile !== undefined && build.dockerfile_inline !== undefined) {
    error("dockerfile_inline", "cannot stand beside dockerfile; remove one");
  }
  if ((build.platforms?.length ?? 0) > 1) {
    error("platforms", "can have only one platform; push an image for several to a registry");
  }
  for (const { source = "" } of build.secrets ?? []) {
    const secret = Object.hasOwn(project.secrets, source) ? project.secrets[source] : undefined;
    if (secret !== undefined && secret.external !== true) continue;
    error(
      "secrets",
      `names "${source}", which needs a file or an environment under the top-level secrets`,
    );
  }
  if (image.includes("@")) {
    const message = `services.${service.name}.image cannot have a digest, because the image is built`;
    problems.error(locationOf(service, "image"), message);
  }
}
