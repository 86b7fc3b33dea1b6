import type { Node } from "../../gen/skep/Node.ts";
import type { Service } from "../../gen/skep/Service.ts";
import { imageVolumesMax, imageVolumesOf } from "../../model/kept/kept-volumes.ts";
import { isOfCompose, keptFilesOf, keptFoldersOf, takerAt } from "../../model/kept/paths.ts";
import { mountsVolume } from "../../model/volumes/giving-up.ts";

/** Pure: says what a new spec does to the data that the service has kept so far. */
export function keptWarnings(
  nodes: Iterable<Node>,
  { id, spec, kept }: Pick<Service, "id" | "spec" | "kept">,
  before: Service["spec"],
): string[] {
  if (!kept?.volumes.length) return [];
  const task = spec?.task ?? null;
  const ofImage = imageVolumesOf(nodes, task);
  const service = `service ${spec?.annotations?.name}`;
  return kept.volumes.flatMap(({ name, path, heir }) => {
    if (path === "" || mountsVolume({ id, spec }, name)) return [];
    const isFile = keptFilesOf(before?.task ?? null).includes(path);
    const isSure = isFile || (ofImage !== undefined && ofImage.length < imageVolumesMax);
    const paths = [...keptFoldersOf(task, isSure ? (ofImage ?? []) : [path]), ...keptFilesOf(task)];
    if (isOfCompose(task) && paths.includes(path)) return [];
    if (isOfCompose(task) && takerAt(task, path) && !isFile && heir?.name !== name)
      return `${service} has data in ${path}, which is copied into its new mount there; if that has files already, the data stays in volume ${name}`;
    return `${service} no longer keeps ${path}: the data is left behind in volume ${name}, where a rollback finds it, and \`skep volume cp\` copies it`;
  });
}
