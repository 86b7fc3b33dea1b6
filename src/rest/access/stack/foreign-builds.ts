import { deployerKeyMark } from "../../../api/wire/build.ts";
import type { BuiltImage } from "../../../gen/skep/BuiltImage.ts";
import type { ForeignBuild } from "../../../model/images/foreign-builds.ts";
import { imageKey } from "../../../model/images/image-key.ts";
import type { ClusterApi } from "../../backend/cluster-api.ts";
import type { Deployer } from "./deployer.ts";

/** The images that only stacks of other users have built, also stacks that have been removed. */
export async function readForeignBuilds(
  cluster: ClusterApi,
  deployer: Deployer,
): Promise<ForeignBuild[]> {
  const { images } = await cluster.listBuiltImages({ stack: "" });
  const idOf = ({ reference }: BuiltImage) => imageKey(reference).digest;
  const ownIds = new Set(images.filter(({ stack = "" }) => deployer.mayDeploy(stack)).map(idOf));
  return images
    .filter((image) => !ownIds.has(idOf(image)) && isCredible(image))
    .map(({ reference, stack = "", tags }) => ({ reference, stack, tags }));
}

// A deployer's client could record any image as its build, and so keep others from using it.
function isCredible({ key, reference, stack = "" }: BuiltImage): boolean {
  const hasOwnName = ["-", "_"].some((mark) => reference.startsWith(stack.toLowerCase() + mark));
  return hasOwnName || !key.startsWith(deployerKeyMark);
}
