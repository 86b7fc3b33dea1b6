import { planDockerfile } from "../../test/support/builds/plan-dockerfile.ts";
import type { ImageFacts } from "../../test/support/images/image-facts.ts";

/**
 * The facts of dockerd's image without the mount points, and their parents, that Skep's image lacks. The BuildKit of
 * dockerd 20.10 leaves them in the image. Later ones remove them, as Skep does.
 */
export async function withoutMountPoints(
  wanted: ImageFacts,
  given: ImageFacts,
  dockerfile: string,
): Promise<ImageFacts> {
  const targets = (await planDockerfile(dockerfile)).stages
    .flatMap(({ steps }) => steps)
    .flatMap(({ action }) => (action.kind === "run" ? action.mounts : []))
    .map(({ target }) => `${target}/`)
    .concat("/etc/hosts/");
  const isLeft = (path: string) =>
    !given.has(path) && targets.some((target) => target.startsWith(`${path}/`));
  return new Map([...wanted].filter(([path]) => !isLeft(path)));
}
