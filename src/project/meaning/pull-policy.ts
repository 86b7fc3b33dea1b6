import type { UpService } from "../schema/stack-model.ts";

const unitSeconds: Readonly<Record<string, number>> = {
  w: 604_800,
  d: 86_400,
  h: 3600,
  m: 60,
  s: 1,
};

/** Pure: what a `pull_policy` means, or undefined for a wrong one. */
export function readPullPolicy(
  text: string,
): Pick<UpService, "resolveImage" | "pullEveryMs"> | undefined {
  if (text === "never") return { resolveImage: "never" };
  if (["missing", "if_not_present", "build"].includes(text)) return { resolveImage: "changed" };
  if (["always", "refresh"].includes(text)) return { resolveImage: "always" };
  const period =
    text === "daily" ? "1d" : text === "weekly" ? "1w" : /^every_((\d+[wdhms])+)$/.exec(text)?.[1];
  if (period === undefined) return undefined;
  const seconds = [...period.matchAll(/(\d+)(\D)/g)].reduce(
    (sum, [, count, unit = ""]) => sum + Number(count) * (unitSeconds[unit] ?? 0),
    0,
  );
  return { resolveImage: "always", pullEveryMs: seconds * 1000 };
}
