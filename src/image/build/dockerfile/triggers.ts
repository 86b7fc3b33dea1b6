import { type Instruction, parseDockerfile } from "./instructions.ts";
import type { BuildPlan, Source } from "./plan-stages.ts";

/** Pure: the ONBUILD instructions that a build runs, with the line of their FROM. `ofImages` has those of base images. */
export function triggersOf(
  { stages }: BuildPlan,
  ofImages: ReadonlyMap<Source, readonly string[]>,
): Instruction[] {
  return stages.flatMap(({ steps: [from] }) => {
    const [base] = from?.sources.values() ?? [];
    if (from === undefined || base === undefined) return [];
    const parent =
      base.kind === "stage" ? stages.find(({ name }) => name === base.name) : undefined;
    const ofStage = (parent?.steps ?? [])
      .filter(({ keyword }) => keyword === "ONBUILD")
      .map(({ operands, heredocs }) => [operands, ...heredocs].join("\n"));
    const { instructions } = parseDockerfile((ofImages.get(base) ?? ofStage).join("\n"));
    return instructions.map((instruction) => ({ ...instruction, line: from.line }));
  });
}

/** Pure: whether buildah's cache could miss a change in what a trigger reads. Skep cannot add keys to triggers. */
export function defeatsCache({ keyword, flags, operands, heredocs }: Instruction): boolean {
  if (keyword === "RUN") return flags.length > 0 || heredocs.length > 0;
  return keyword === "ARG" || operands.includes("$");
}
