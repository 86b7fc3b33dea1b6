import { chmod, mkdir } from "node:fs/promises";
import { join } from "node:path";
import { isClusterError } from "../../base/errors.ts";
import { removeFolder } from "../../image/folders.ts";
import type { RunAction } from "../dockerfile/plan.ts";
import { resolveInRoot } from "../files/resolve-path.ts";
import type { BuildDeps } from "./build-deps.ts";
import { type RunPlace, runInContainer } from "./run-command.ts";
import type { StepPlace } from "./step-place.ts";

/** Carries out RUN. A step that runs out of memory beside others gets a second run alone. */
export async function runWithAttempts(
  action: RunAction,
  draft: string,
  place: StepPlace,
  deps: BuildDeps,
): Promise<void> {
  try {
    await runWithVolumes(action, draft, { ...place, isAlone: false }, deps);
  } catch (error) {
    if (!isClusterError(error) || error.details["mayFitAlone"] !== "true") throw error;
    await place.section.write(
      "[Warning] The step ran out of memory beside others, and runs again alone\n",
    );
    await place.folder.close();
    await emptyDraft(draft);
    await runWithVolumes(action, draft, { ...place, isAlone: true }, deps);
  }
}

/**
 * Like `runInContainer`, but a command that fails gets a second run if a VOLUME has no folder. BuildKit makes no such
 * folder, so Dockerfiles may say "RUN mkdir /data". Docker's classic builder and Skep up to 0.3 do, so others write into
 * it at once.
 */
async function runWithVolumes(
  action: RunAction,
  draft: string,
  place: RunPlace,
  deps: BuildDeps,
): Promise<void> {
  try {
    await runInContainer(action, draft, place, deps);
  } catch (error) {
    const hasFailed = isClusterError(error) && error.details["exitCode"] !== undefined;
    if (!hasFailed || action.volumes === undefined) throw error;
    const { folder, parent, section } = place;
    await folder.close();
    const before = await folder.overlay(parent.folders);
    const missing = action.volumes.filter((path) => !resolveInRoot(before, path).stats);
    if (missing.length === 0) throw error;
    await section.write(
      `[Warning] The step has failed, and runs again with a folder for VOLUME ${missing.join(" ")}; make it in an earlier step\n`,
    );
    await emptyDraft(draft);
    const root = await folder.overlay(parent.folders, { draft });
    for (const path of missing)
      await deps.files.makeFolder({ kind: "mkdir", path, user: "" }, root);
    await folder.close();
    await runInContainer(action, draft, place, deps);
  }
}

async function emptyDraft(draft: string): Promise<void> {
  const upper = join(draft, "upper");
  await removeFolder(upper);
  await mkdir(upper);
  await chmod(upper, 0o755);
}
