// What has happened to a stack since a deploy took its ticket may make that deploy needless, or unwanted.
import type { ReleaseJson, ReleaseRequestJson } from "../../api/wire/release.ts";
import { GuardRefusal } from "../guard/review-findings.ts";
import type { DeployOptions } from "./context.ts";

export type KnownRelease = Pick<
  ReleaseJson,
  "Number" | "State" | "User" | "GitCommit" | "RollbackTo" | "ChangedVariables" | "Untouched"
> & { readonly Services: readonly { readonly Name: string }[] };

/** A deploy that has nothing left to do, because a later commit has gone live since it started. */
export class Overtaken extends Error {}

/** For `catch`: turns the refusal of an older commit into `Overtaken`. */
export function explainOvertaking(error: unknown): never {
  const findings = error instanceof GuardRefusal ? error.findings : [];
  const outdated = findings.find(({ Kind }) => Kind === "commit");
  if (outdated === undefined) throw error;
  throw new Overtaken(`${outdated.Text}; a later push has gone first, so nothing was deployed`);
}

/**
 * Whether a deploy asks for nothing but its commit. `deployedShell` has the shell variables of the last deploy, whose
 * values may differ with the commit, as a tag does.
 */
export function hasOnlyCommit(
  { GitCommit = "", Inputs }: Pick<ReleaseRequestJson, "GitCommit" | "Inputs">,
  { buildOverrides = {}, prune, dropFile, renewAnonVolumes }: Partial<DeployOptions>,
  deployedShell: object,
): boolean {
  const hasOwnVariable = Object.keys(Inputs?.Shell ?? {}).some((name) => !(name in deployedShell));
  const hasFlag = buildOverrides.args || prune || dropFile?.length || renewAnonVolumes;
  return !GitCommit.endsWith("-dirty") && !hasOwnVariable && !hasFlag;
}

/** Whether the commit that runs was deployed to all of `services`, after release `endedAtStart`. */
export function isCovered(
  services: readonly string[],
  newestFirst: readonly KnownRelease[],
  endedAtStart: number,
): boolean {
  const running = newestFirst.find(
    ({ State, GitCommit, ChangedVariables }) =>
      State === "deployed" && GitCommit && !ChangedVariables,
  );
  if (running === undefined || running.RollbackTo || running.Number <= endedAtStart) return false;
  const deployed = running.Services.filter(({ Name }) => !running.Untouched?.includes(Name));
  return services.every((name) => deployed.some(({ Name }) => Name === name));
}

/** What a deploy would take back that somebody has decided since release `newestAtStart`, if anything. */
export function decisionSince(
  newestFirst: readonly KnownRelease[],
  newestAtStart: number,
): string | undefined {
  if ((newestFirst[0]?.Number ?? 0) < newestAtStart) return "was removed";
  const rollback = newestFirst.find(
    ({ Number: number, RollbackTo }) => RollbackTo && number > newestAtStart,
  );
  return rollback && `was rolled back by ${rollback.User}`;
}
