import { relative } from "node:path";
import type { KeptFileJson } from "../../api/wire/release.ts";
import { shellWord } from "../../base/shell-word.ts";
import type { StackPlan } from "../../project/plan/plan-stack.ts";

/** Says which secrets and configs a deploy keeps, and how to apply what it had. `plan` supplies their local files. */
export function keptFileLines(
  kept: readonly KeptFileJson[] | undefined,
  plan?: Pick<StackPlan, "secrets" | "configs">,
): string[] {
  return (kept ?? []).map(({ Kind, Name }) => {
    const file = plan?.[`${Kind}s`].find(({ request }) => request.Name === Name)?.file;
    const path = file ? shellWord(relative(process.cwd(), file).replace(/^-/, "./-")) : "FILE";
    return `Kept ${Kind} ${Name}, which is newer than this deploy's content; to apply that content anyway, run \`skep ${Kind} update ${Name} ${path}\``;
  });
}
