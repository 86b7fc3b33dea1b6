import type { ReleaseJson } from "../../api/wire/release.ts";
import { gitTopOf, gitWouldIgnore } from "../../project/checkout/git-ignored.ts";
import type { UpContext } from "../../project/meaning/draft.ts";
import { isBelow, shownPath } from "../../project/schema/project-paths.ts";

/** Lets a secret or config stay as it runs if its file is missing and git could not have brought it. `say` gets a line for each. */
export function keepingLacked(
  folder: string,
  releases: readonly ReleaseJson[],
  say: (line: string) => void,
): NonNullable<UpContext["keepsFile"]> {
  const present = releases.find(({ State }) => State === "deployed");
  return (noun, name, path) => {
    if (!present?.[noun === "secret" ? "Secrets" : "Configs"].some(({ Name }) => Name === name))
      return false;
    const top = gitTopOf(folder);
    if (top === undefined || (isBelow(path, top) && !gitWouldIgnore(top, [path]).has(path)))
      return false;
    say(
      `${noun} ${name}: keeps its content, because this checkout lacks ${shownPath(folder, path)}, which is not in git; to remove it, take it out of the compose file`,
    );
    return true;
  };
}
