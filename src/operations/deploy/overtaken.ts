import type { ReleaseJson } from "../../api/wire/release.ts";
import { GuardRefusal } from "../guard/review-findings.ts";

type Known = Pick<
  ReleaseJson,
  "Number" | "State" | "GitCommit" | "RollbackTo" | "ChangedVariables" | "Untouched"
>;

/** A deploy that has nothing left to do, because a later commit has gone live since it started. */
export class Overtaken extends Error {}

/**
 * For `catch`: turns the refusal of an older commit into `Overtaken` if the deploy of a later commit has ended since
 * release `releaseAtStart`, and has covered all of `services`. `releases` are newest first.
 */
export function explainOvertaking(
  error: unknown,
  services: readonly string[],
  releases: readonly Known[],
  releaseAtStart: number,
): never {
  const findings = error instanceof GuardRefusal ? error.findings : [];
  const outdated = findings.find(({ Kind }) => Kind === "commit");
  if (outdated === undefined || !isCovered(services, releases, releaseAtStart)) throw error;
  throw new Overtaken(`${outdated.Text}; a later push has gone first, so nothing was deployed`);
}

/** Whether the commit that runs was deployed to all of `services`, after release `releaseAtStart`. */
export function isCovered(
  services: readonly string[],
  releases: readonly Known[],
  releaseAtStart: number,
): boolean {
  const running = releases.find(
    ({ State, GitCommit, ChangedVariables }) =>
      State === "deployed" && GitCommit && !ChangedVariables,
  );
  if (running === undefined || running.RollbackTo || running.Number <= releaseAtStart) return false;
  return !services.some((name) => running.Untouched?.includes(name));
}
