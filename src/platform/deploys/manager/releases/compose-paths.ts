import { isDeepStrictEqual } from "node:util";
import { movedPath } from "../../../../api/syntax/moved-path.ts";
import type { CreateReleaseRequest } from "../../../../gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import type { ReleaseOrigin } from "../../../../gen/skep/ReleaseOrigin.ts";

/** Respells a path in the project of one deploy for that of another. */
export function pathFrom(path: string, from: ReleaseOrigin, to: ReleaseOrigin): string {
  const placeOf = ({ place }: ReleaseOrigin) => ({
    RepositoryMarks: place?.repositoryMarks ?? [],
    FolderInRepository: place?.folderInRepository ?? "",
  });
  return movedPath(path, placeOf(from), placeOf(to));
}

/**
 * For a deploy that changes nothing, records its compose files in the current release, so that the next deploy is
 * compared with them. A deploy that skips services does not show that their files are the same.
 */
export function withComposePathsOf(
  current: Release,
  {
    origin: incoming,
    untouchedServices,
  }: Pick<CreateReleaseRequest, "origin" | "untouchedServices">,
): Release {
  const { origin } = current;
  if (!origin || !incoming?.files.length || untouchedServices.length > 0) return current;
  const files = incoming.files.map((path) => pathFrom(path, incoming, origin));
  return isDeepStrictEqual(files, origin.files)
    ? current
    : { ...current, origin: { ...origin, files } };
}
