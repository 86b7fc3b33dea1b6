import { join, relative } from "node:path";
import type { ReleaseJson } from "../../../api/wire/release.ts";
import { scopedName } from "../../names.ts";
import { abbreviateNames, type Finding, flagsText } from "../../undo-checks/finding.ts";
import type { BuildOutcome, Redeploy } from "./build-records.ts";

/** Whether the checkout has a file. The path is relative to the project's folder. */
export type Exists = (path: string) => boolean;

/** Reports if this deploy reads different compose files from the `last` deploy. Renamed files do not count. */
export function changedComposeFiles(
  last: Pick<ReleaseJson, "Files" | "Place"> | undefined,
  { Files: files, Place }: Pick<ReleaseJson, "Files" | "Place">,
  exists: Exists,
): Finding[] {
  if (!last?.Files.length) return [];
  // The project may have moved within its repository, so make the recorded paths relative to its current folder.
  const lastPlace = last.Place;
  const areBothInGit = lastPlace?.RepositoryMarks.length && Place?.RepositoryMarks.length;
  const lastFolder = areBothInGit
    ? relative(`/${Place.FolderInRepository}`, `/${lastPlace.FolderInRepository}`)
    : "";
  const previous = last.Files.map((file) => (file === "-" ? file : join(lastFolder, file)));
  const isSame =
    previous.length === files.length &&
    previous.every((file, index) => file === files[index] || !exists(file));
  if (isSame) return [];
  const text = `reads ${abbreviateNames(files)}, but the last deploy read ${abbreviateNames(previous)}; to do as before, give ${flagsText("-f", previous)}`;
  return [{ kind: "sources", text }];
}

/** Reports services that are now built without a `--build-arg` that their previous build had. */
export function droppedBuildArguments(
  { reading, groups }: Redeploy,
  { buildArgsByService }: BuildOutcome,
): Finding[] {
  const buildable = reading.model.services.flatMap(({ name, build }) =>
    build ? scopedName(reading.context.stack, name) : [],
  );
  // The first group is that of the last deploy.
  return (groups[0].inputs.Builds?.Services ?? []).flatMap(({ Name, Arguments }): Finding | [] => {
    const dropped = Arguments.filter(
      (name) => buildArgsByService.get(Name)?.includes(name) === false,
    );
    if (dropped.length === 0 || !buildable.includes(Name)) return [];
    const text = `builds ${Name} without ${flagsText("--build-arg", dropped)}, which the last deploy had; give it again, or keep the image with --no-build`;
    return { kind: "sources", text };
  });
}
