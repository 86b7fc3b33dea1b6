import type { ReleaseJson } from "../../api/wire/release.ts";
import { findGitRoot, gitWouldIgnore } from "../../project/checkout/git-ignored.ts";
import { isBelow, projectRelativePath } from "../../project/schema/project-paths.ts";
import type { UpContext } from "../../project/semantics/draft.ts";
import type { Project } from "./project.ts";

/**
 * Returns a predicate for whether a secret or config whose file is missing may keep its deployed content. That is
 * allowed if the file is git-ignored or outside the repository. Each such case is passed to `report`.
 */
export function missingFileFallback(
  { folder, draft }: Project,
  releases: readonly ReleaseJson[],
  report: (line: string) => void,
): NonNullable<UpContext["keepsFile"]> {
  const currentRelease = releases.find(({ State }) => State === "deployed");
  return (noun, name, path) => {
    const deployed = currentRelease?.[noun === "secret" ? "Secrets" : "Configs"];
    if (!deployed?.some(({ Name }) => Name === name)) return false;
    if (draft) {
      if (draft.keepsAnyFile)
        report(`${noun} ${name}: keeps its content, unless you attach its file`);
      return draft.keepsAnyFile;
    }
    const repoRoot = findGitRoot(folder);
    if (repoRoot === undefined) return false;
    const belongsInGit = isBelow(path, repoRoot) && !gitWouldIgnore(repoRoot, [path]).has(path);
    if (belongsInGit) return false;
    report(
      `${noun} ${name}: keeps its content, because this checkout lacks ${projectRelativePath(folder, path)}, which is not in git; to remove it, take it out of the compose file`,
    );
    return true;
  };
}
