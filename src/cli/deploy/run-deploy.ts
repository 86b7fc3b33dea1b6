import { invalidArgument } from "../../base/errors.ts";
import type { DeployEvent, DeployOptions } from "../../operations/deploy/context.ts";
import { deploy, deployInTurn } from "../../operations/deploy/pipeline.ts";
import type { Project } from "../../operations/project/project.ts";
import { parseWaitTimeout } from "../../operations/releases/submit.ts";
import { routeLine } from "../../operations/releases/watch-lines.ts";
import { checkLifetime } from "../../operations/stacks/expiries.ts";
import type { BuildOverrides } from "../../project/plan/build-flags.ts";
import { resolveChoices } from "../../project/plan/resolve-images.ts";
import { parseChoice } from "../../project/values/values.ts";
import { parseBuildArgs } from "../build/build-flags.ts";
import { printBuildOutput } from "../build/build-output.ts";
import { openProject, type ProjectFlags } from "../project/open-project.ts";
import { showingEvents } from "../session.ts";
import type { DiffFlags, DiffSession } from "./diff-json.ts";
import { showReleaseEvent } from "./show-release.ts";

export interface DeployFlags
  extends ProjectFlags,
    DiffFlags,
    Omit<DeployOptions, "services" | "resolveImage" | "buildOverrides"> {
  readonly composeFile?: readonly string[];
  readonly resolveImage: string;
  /** False for `--no-cache`. */
  readonly cache?: boolean;
  readonly pull?: boolean;
  readonly buildArg?: readonly string[];
}

/** Runs `skep deploy`, and as a dry run `skep stack diff`. */
export async function runDeploy(
  session: DiffSession,
  flags: DeployFlags,
  services?: readonly string[],
): Promise<void> {
  checkLifetime(flags.expires);
  parseWaitTimeout(flags);
  const resolveImage = parseChoice("--resolve-image", flags.resolveImage, resolveChoices);
  const options = { ...flags, services, resolveImage, buildOverrides: buildOverridesOf(flags) };
  const file = [...(flags.file ?? []), ...(flags.composeFile ?? [])];
  await deployAndPrint(session, await openProject({ ...flags, file }), options);
}

export async function deployAndPrint(
  session: DiffSession,
  project: Project,
  options: DeployOptions & DiffFlags,
): Promise<void> {
  session.setUnfinished?.("nothing was deployed");
  const show = (event: DeployEvent) =>
    event.kind === "build-output"
      ? printBuildOutput(session, event)
      : showReleaseEvent(session, options, event);
  const run = options.dryRun ? deploy : deployInTurn;
  const result = await run(showingEvents(session, show), project, options);
  for (const route of result?.routes ?? []) session.print(routeLine(route));
}

function buildOverridesOf({ build, cache, pull, buildArg }: DeployFlags): BuildOverrides {
  const overrides = {
    ...(cache === false && { no_cache: true }),
    ...(pull && { pull: true }),
    ...(buildArg && { args: parseBuildArgs(buildArg) }),
  };
  if (build !== false || Object.keys(overrides).length === 0) return overrides;
  throw invalidArgument("--no-build does not go with --build-arg, --no-cache or --pull");
}
