import { isDeepStrictEqual } from "node:util";
import { filesTarget } from "../../api/syntax/project-files/marks.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { Service } from "../../gen/skep/Service.ts";
import { imageVolumesMax, imageVolumesOf } from "../../model/kept/kept-volumes.ts";
import { isOfCompose, keptFilesOf, keptFoldersOf, takerAt } from "../../model/kept/paths.ts";
import { mountsVolume } from "../../model/volumes/giving-up.ts";

/** What a new spec does to the data of one path. */
export interface KeptChange {
  readonly text: string;
  /** Whether the next task no longer finds that data. */
  readonly isLeft: boolean;
}

/** Pure: says what a new spec does to the data that the service has kept so far. */
export function keptChanges(
  nodes: Iterable<Node>,
  { id, spec, kept }: Pick<Service, "id" | "spec" | "kept">,
  before: Service["spec"],
): KeptChange[] {
  if (!kept?.volumes.length || isDeepStrictEqual(spec?.task, before?.task)) return [];
  const task = spec?.task ?? null;
  const ofImage = imageVolumesOf(nodes, task);
  const say = (text: string, isLeft = true) => ({
    text: `service ${spec?.annotations?.name} ${text}`,
    isLeft,
  });
  return kept.volumes.flatMap(({ name, path, heir }) => {
    if (path === "" || mountsVolume({ id, spec }, name)) return [];
    const [old, next] = [versionAt(before, path), versionAt(spec, path)];
    const wayBack = `is left behind in volume ${name}, where a rollback finds it, and \`skep volume cp\` copies it`;
    if (old && next && old !== next)
      return say(
        `has written to ${path}, and gets another version of the project's file: what it wrote ${wayBack}`,
      );
    const isSure = old !== undefined || (ofImage !== undefined && ofImage.length < imageVolumesMax);
    const paths = [...keptFoldersOf(task, isSure ? (ofImage ?? []) : [path]), ...keptFilesOf(task)];
    if (isOfCompose(task) && paths.includes(path)) return [];
    if (isOfCompose(task) && takerAt(task, path) && !old && heir?.name !== name)
      return say(
        `has data in ${path}, which is copied into its new mount there; if that has files already, the data stays in volume ${name}`,
        false,
      );
    return say(`no longer keeps ${path}: the data ${wayBack}`);
  });
}

// The id of the secret with the project's file for a writable path.
function versionAt(spec: Service["spec"], path: string): string | undefined {
  const target = filesTarget({ use: "files-rw", path });
  return spec?.task?.container?.secrets.find(({ file }) => file?.name === target)?.secretId;
}
