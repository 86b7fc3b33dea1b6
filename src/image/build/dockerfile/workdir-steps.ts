import type { BuildPlan, Source, Step } from "./plan-stages.ts";

/** The name of an additional build context that has only an empty folder of the same name. */
export const emptyContext = "skep-empty";
/** The working directory, in a spelling by which the added steps are recognized in an image's history. */
export const workdirDestination = "./././";

/**
 * Pure: adds a step that creates the folder of a WORKDIR, by copying nothing into it. Buildah leaves the folder to a
 * later step, so it may be missing or get the owner of a `COPY --chown`. `users` has the user of each base image.
 */
export function withWorkdirSteps(plan: BuildPlan, users: ReadonlyMap<Source, string>): BuildPlan {
  const stageUsers = new Map<string, string>();
  const stages = plan.stages.map((stage) => {
    const [base] = stage.steps[0]?.sources.values() ?? [];
    let user = (base && (users.get(base) ?? stageUsers.get(base.name))) ?? "";
    const steps = stage.steps.flatMap((step, index) => {
      if (step.keyword === "USER") user = step.operands;
      if (step.keyword !== "WORKDIR" || step.operands === "/") return [step];
      if (createsWorkdir(stage.steps.slice(index + 1), user)) return [step];
      const flags = [`--from=${emptyContext}`, ...(user === "" ? [] : [`--chown=${user}`])];
      const operands = `${emptyContext} ${workdirDestination}`;
      return [step, { ...step, keyword: "COPY", flags, operands, isAdded: true }];
    });
    stageUsers.set(stage.name, user);
    return { ...stage, steps };
  });
  return { ...plan, stages };
}

// These common cases need no step of their own.
function createsWorkdir(later: readonly Step[], user: string): boolean {
  const next = later.find(({ keyword }) =>
    ["RUN", "COPY", "ADD", "USER", "WORKDIR"].includes(keyword),
  );
  if (next?.keyword !== "COPY") return next?.keyword === "RUN";
  return user === "" && next.flags.length === 0 && /\s\.\/?$/.test(next.operands);
}
