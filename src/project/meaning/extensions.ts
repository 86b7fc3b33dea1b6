import { child, type MapTree, partsOf, withChild, withoutKeys } from "../load/tree.ts";
import type { Problems } from "../problems.ts";
import { presentSpec, type UpContext } from "./draft.ts";
import { sourcesOf } from "./profiles.ts";

/**
 * Pure: for Compose, "x-ray" is a name like any other, but `docker stack` skips it, so files keep templates under such
 * keys. This leaves out the services that could not run or are new to a running stack, and the objects that none uses.
 */
export function withoutExtensions(tree: MapTree, context: UpContext, problems: Problems): MapTree {
  const all = child(tree, "services");
  if (all?.kind !== "map") return tree;
  const isWanted = (name: string) =>
    context.present.length === 0 ||
    context.convertsAll ||
    context.named.includes(name) ||
    presentSpec(context, name) !== undefined;
  const skipped = [...all.entries].flatMap(([name, { value, keyLocation }]) => {
    if (!name.startsWith("x-")) return [];
    if (!(child(value, "image") ?? child(value, "build"))) return name;
    if (isWanted(name)) return [];
    const way = `start it once with \`skep deploy ${name}\`, or move it to the top level if it is a template`;
    problems.warn(
      keyLocation,
      `services.${name} is ignored, because the stack runs without it; ${way}`,
    );
    return name;
  });
  const services = withoutKeys(all, skipped);
  let result = withChild(tree, "services", services);
  for (const section of ["volumes", "networks", "secrets", "configs"]) {
    const objects = child(tree, section);
    if (objects?.kind !== "map") continue;
    const sources = sourcesOf(services, section);
    const isUsed = (key: string) =>
      sources.has(key) || partsOf(services).some((value) => child(child(value, section), key));
    const unused = [...objects.entries.keys()].filter(
      (key) => key.startsWith("x-") && !isUsed(key),
    );
    result = withChild(result, section, withoutKeys(objects, unused));
  }
  return result;
}
