import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import type { BuildRequest } from "../../../model/images/build-request.ts";
import { imageKey } from "../../../model/images/image-key.ts";
import { specName } from "../../../model/object-name.ts";
import type { ClusterApi } from "../../backend/cluster-api.ts";
import { noFilters } from "../../translate/cluster/list-filters.ts";
import { type RequiredRight, requiresAdmin } from "../refusal.ts";
import type { Deployer } from "./deployer.ts";
import { readForeignBuilds } from "./foreign-builds.ts";
import { StackNames } from "./stack-names.ts";

/**
 * Throws a Refusal unless all tags belong to the deployer's stacks. Returns the request, confined to the tags' stack.
 */
export async function authorizeBuild(
  cluster: ClusterApi,
  deployer: Deployer,
  request: BuildRequest,
): Promise<BuildRequest> {
  const { services } = await cluster.listServices({ filters: noFilters });
  const specs = services.flatMap(({ spec }) => spec ?? []);
  const names = new StackNames(deployer, specs);
  deployer.require(rightsForBuild(request, deployer, names, specs));
  const [limitedTo = ""] = names.imageOwners(repositoryOf(request.tags[0] ?? ""));
  return { ...request, limitedTo, foreignBuilds: await readForeignBuilds(cluster, deployer) };
}

// Tags are cluster-wide, so overwriting another stack's tag would change what that stack runs and builds on.
function* rightsForBuild(
  { tags, networkMode, limits, deploy }: BuildRequest,
  deployer: Deployer,
  names: StackNames,
  services: readonly ServiceSpec[],
): Iterable<RequiredRight> {
  const advice = `begin its name with ${deploy ? `"${deploy.stack}-"` : "that of your stack and a dash"}, as \`skep deploy\` does for a service without \`image\``;
  if (tags.length === 0) yield requiresAdmin(`build an image without a tag; ${advice}`);
  for (const tag of tags) {
    const repository = repositoryOf(tag);
    const owners = names.imageOwners(repository);
    if (owners.length === 0) yield requiresAdmin(`build the image ${tag}; ${advice}`);
    for (const owner of owners)
      yield { right: `deploy=${owner}`, action: `build the image ${tag}` };
    const servicesUsingImage = services.filter(
      ({ task }) => repositoryOf(task?.container?.image ?? "") === repository,
    );
    const [exampleService] = servicesUsingImage;
    const isUsedByOwnService = servicesUsingImage.some((spec) => deployer.owns(spec));
    if (exampleService !== undefined && !isUsedByOwnService) {
      yield requiresAdmin(
        `build the image ${tag}, which only services such as ${specName(exampleService)} of others use`,
      );
    }
  }
  if (!["", "default", "bridge", "none"].includes(networkMode)) {
    yield requiresAdmin(`build on the network ${networkMode}`);
  }
  for (const ulimit of limits.ulimits) {
    // These limits let a process raise its scheduling priority.
    if (/rtprio|nice/i.test(ulimit)) yield requiresAdmin(`build with the ulimit ${ulimit}`);
  }
}

/** An image reference without its digest and tag. */
function repositoryOf(reference: string): string {
  const [named = ""] = reference.split("@");
  return imageKey(named).tag.replace(/:[^:]*$/, "");
}
