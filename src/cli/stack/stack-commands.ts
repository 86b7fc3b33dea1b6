import { Command } from "commander";
import { maskJson } from "../../api/syntax/variables/mask.ts";
import { failedPrecondition, invalidArgument } from "../../base/errors.ts";
import { escapeControlInLines } from "../../client/text/escape-control.ts";
import { reportUncheckedImages } from "../../operations/plan/unchecked-images.ts";
import type { UpOptions } from "../../operations/project/load-project.ts";
import { type ComposeFiles, readModel } from "../../operations/project/read-files.ts";
import type { ReleaseEvent } from "../../operations/releases/events.ts";
import { inTurn } from "../../operations/releases/in-turn.ts";
import { defaultTimeout } from "../../operations/releases/submit.ts";
import { deployStack, waitTimeoutMsOf } from "../../operations/stack-deploy/deploy-stack.ts";
import { planFiles, previewPlan } from "../../operations/stack-deploy/plan-files.ts";
import type { WaitEnd } from "../../operations/wait/wait.ts";
import { configOf, configText } from "../../project/export/print-config.ts";
import { checkStackName } from "../../project/names.ts";
import { changesOfPlan } from "../../project/plan/object-changes.ts";
import { hasChanges } from "../../project/plan/plan-stack.ts";
import { diffText, placementText } from "../../project/plan/print-diff.ts";
import { resolveChoices } from "../../project/plan/resolve-images.ts";
import { parseChoice } from "../../project/values/values.ts";
import { showingBuilds } from "../build/build-output.ts";
import {
  withBuildFlags,
  withDropFlag,
  withImageFlags,
  withUpFlags,
} from "../deploy/deploy-command.ts";
import { type DiffSession, diffSession } from "../deploy/diff-json.ts";
import type { ReleaseFlags } from "../deploy/release-flags.ts";
import { queueOption } from "../deploy/release-flags.ts";
import { runDeploy } from "../deploy/run-deploy.ts";
import { changesExitCode } from "../exit-code.ts";
import { withChangeGuardFlags, withDowngradeFlag } from "../input/guard-flags.ts";
import { addStackLogs } from "../logs/stack-logs.ts";
import { jsonOption } from "../output/json-option.ts";
import { redactDiff, type ValueFlags, withValueFlag } from "../output/redact-values.ts";
import { type DisplayConfig, loadDisplayConfig } from "../project/display-config.ts";
import {
  openProject,
  type ProjectFlags,
  readComposeFiles,
  resolveStackName,
  withProjectFlags,
} from "../project/open-project.ts";
import { choosesProject } from "../project/short-names.ts";
import { defaultStackHelp, stackAndReleases } from "../project/stack-and-services.ts";
import { showingServices } from "../service/service-events.ts";
import { collect, type OpenSession, showingEvents } from "../session.ts";
import { printMessage } from "../text/print-message.ts";
import { addStackLists } from "./stack-lists.ts";
import { addStackReleases, diffReleases } from "./stack-releases.ts";
import { addStackRemoval } from "./stack-removal.ts";
import { addStopAndStart } from "./stop-and-start.ts";

interface FileOptions extends ProjectFlags, UpOptions {
  readonly composeFile?: readonly string[];
}

interface DiffOptions extends FileOptions, ValueFlags {
  readonly service?: readonly string[];
  readonly resolveImage: string;
}

interface DeployFlags extends DiffOptions, ReleaseFlags {
  readonly build?: boolean;
  readonly queue?: boolean;
  readonly withRegistryAuth?: boolean;
}

const composeFileFlag = "-c, --compose-file <file>";
const composeFileHelp = "compose file, or - for standard input; repeat the flag to merge several";
const fileFlagsHelp =
  "-c and -f read a file differently: -f as `skep deploy` and Compose do, -c as `stack deploy` does";

/** Adds `skep stack …` */
export function addStackCommands(program: Command, open: OpenSession): void {
  const stack = program
    .command("stack")
    .description("Manage stacks of services from compose files");
  withPlanFlags(
    withDowngradeFlag(withChangeGuardFlags(stack.command("deploy")))
      .alias("up")
      .description("Create a stack, or update it to match its compose files")
      .argument("<stack>")
      .option(composeFileFlag, `${composeFileHelp} files`, collect),
  )
    .option("--build", "first build the images of the services that have `build`")
    .option("-d, --detach", "do not wait for anything but dependencies (default: wait for jobs)")
    .option("--no-detach", "wait for the result; the same as --detach=false")
    .addOption(queueOption())
    .option("-q, --quiet", "do not show progress")
    .option(
      "--dry-run",
      "only show the changes and where tasks would run (exit code 2 if there are changes)",
    )
    .option(
      "--wait-timeout <duration>",
      `maximum time to wait for each dependency, and for jobs (default: ${defaultTimeout})`,
    )
    .action(async (name: string, flags: DeployFlags) =>
      deploy(diffSession(open(), flags), name, flags),
    );
  withPlanFlags(
    withDryDeployFlags(withProjectFlags(stack.command("diff")))
      .option(composeFileFlag, `${composeFileHelp}. If a stack is named, ${fileFlagsHelp}`, collect)
      .description(
        "Show what deploy would change, or what differs between two releases (exit code 2 if anything does)",
      )
      .argument("[stack]", defaultStackHelp)
      .argument("[from]", "number of a release, in place of compose files")
      .argument("[to]", "number of another release (default: the present one)"),
  ).action(
    async (
      first: string | undefined,
      second: string | undefined,
      third: string | undefined,
      options: DiffOptions,
      command: Command,
    ) =>
      runDiffCommand(
        diffSession(open(), { ...options, dryRun: true }),
        [first, second, third],
        options,
        command,
      ),
  );
  withValueFlag(withUpFlags(withProjectFlags(stack.command("config"))))
    .description("Print the merged compose files with variables replaced, in long syntax")
    .argument("[service...]", "print only these services, and those that they depend on")
    .option(composeFileFlag, `${composeFileHelp}; ${fileFlagsHelp}`, collect)
    .addOption(jsonOption())
    .action(
      async (
        services: string[],
        options: FileOptions & ValueFlags & { json?: boolean },
        command: Command,
      ) => {
        if (options.composeFile) refuseDeployFlags(command, "-c", services);
        const { model, warnings, mask }: DisplayConfig = options.composeFile
          ? readModel(await loadComposeFiles(options), "print")
          : await loadDisplayConfig(open, await openProject(options), options, services);
        const shown =
          mask && !options.showValues ? maskJson(configOf(model), mask) : configOf(model);
        // Escape "$" as "$$", like Compose, so that the output can be parsed again.
        const content =
          options.composeFile || options.json
            ? shown
            : maskJson(shown, (text) => text.replaceAll("$", "$$$$"));
        for (const warning of warnings) printMessage(`WARNING: ${warning}`);
        process.stdout.write(
          `${options.json ? JSON.stringify(content) : configText(model, content)}\n`,
        );
      },
    );
  addStackRemoval(stack, open);
  addStackReleases(stack, open);
  addStackLists(stack, open);
  addStopAndStart(stack, open);
  addStackLogs(stack, open);
}

/**
 * `stack diff` has three forms. With a stack and -c it previews `stack deploy`, with release numbers it compares
 * releases, and otherwise it previews `skep deploy`.
 */
async function runDiffCommand(
  session: DiffSession,
  args: (string | undefined)[],
  options: DiffOptions,
  command: Command,
): Promise<void> {
  const dryDeploy = (projectFlags: ProjectFlags) =>
    runDeploy(session, { ...options, ...projectFlags, dryRun: true }, options.service);
  const [firstArg, secondArg] = args;
  if (firstArg === undefined) return await dryDeploy({});
  if (options.composeFile && secondArg === undefined) {
    refuseDeployFlags(command, "-c");
    return await preview(session, await resolveStackName(firstArg, options), options);
  }
  const { stack, numbers } = await stackAndReleases(session, args, options);
  const [from, to] = numbers;
  if (from === undefined) return await dryDeploy({ projectName: stack });
  refuseDeployFlags(command, "releases");
  const hasFileFlags =
    options.composeFile !== undefined || options.prune || options.resolveImage !== "always";
  if (!hasFileFlags) return await diffReleases(session, stack, from, to, options);
  throw invalidArgument(
    "name either compose files or releases, not both; --prune and --resolve-image go with files",
  );
}

// With -c alone, files are read as Docker reads them.
function loadComposeFiles({ composeFile = [], ...flags }: FileOptions): Promise<ComposeFiles> {
  if (!choosesProject(flags)) return readComposeFiles(composeFile);
  return openProject({ ...flags, file: [...(flags.file ?? []), ...composeFile] });
}

/**
 * Adds the flags that apply only when `stack diff` previews `skep deploy`. Its positional arguments are releases, so
 * services are selected with a flag.
 */
function withDryDeployFlags(command: Command): Command {
  return withBuildFlags(withUpFlags(withDropFlag(command)))
    .option(
      "--service <name>",
      "only this service and those that it depends on; repeat the flag for several",
      collect,
    )
    .option("-q, --quiet", "show only the changes");
}

/** Throws if the user gave a service name or any flag of `withDryDeployFlags`. */
function refuseDeployFlags(
  command: Command,
  conflictsWith: string,
  [service]: readonly string[] = [],
): void {
  const flag = withDryDeployFlags(new Command()).options.find(
    (option) => command.getOptionValueSource(option.attributeName()) === "cli",
  );
  if (flag === undefined && service === undefined) return;
  const message = `${flag?.long ?? `naming the service ${service}`} does not go with ${conflictsWith}; name the files with -f instead, which reads them as \`skep deploy\` does`;
  throw invalidArgument(message);
}

function withPlanFlags(command: Command): Command {
  return withValueFlag(withImageFlags(command))
    .addOption(jsonOption())
    .option("--prune", "remove services that are no longer in the compose files");
}

async function deploy(session: DiffSession, name: string, flags: DeployFlags): Promise<void> {
  waitTimeoutMsOf(flags);
  parseChoice("--resolve-image", flags.resolveImage, resolveChoices);
  if (flags.dryRun) return await preview(session, name, flags);
  const files = await loadComposeFiles(flags);
  checkStackName(name);
  await inTurn(
    session,
    name,
    { ...flags, folder: flags.build ? files.folder : undefined },
    async (turn) => {
      const planned = await planFiles(showingBuilds(turn.session), name, files, flags);
      session.setUnfinished?.("run the command again to deploy the rest");
      // The lines of `stack deploy` are notices, so the events of its release add nothing.
      const quietSession = showingEvents<ReleaseEvent | WaitEnd>(turn.session, (event) => {
        if (event.kind === "service-awaited") showingServices(session).emit(event);
      });
      await deployStack(quietSession, planned, flags, turn.leave);
    },
  );
}

/** Prints the changes and, for `--dry-run`, where the tasks would run. */
async function preview(
  session: DiffSession,
  name: string,
  flags: DiffOptions & Pick<DeployFlags, "dryRun">,
): Promise<void> {
  const { prune = false, dryRun } = flags;
  const planned = await planFiles(
    showingBuilds(session),
    name,
    await loadComposeFiles(flags),
    flags,
  );
  const { plan, placement } = await previewPlan(session, planned, flags);
  for (const warning of plan.warnings) session.warn(warning);
  const shown = diffText(plan, prune, placement.Services);
  const hasUncheckedImages = shown === "" && reportUncheckedImages(session, plan);
  session.printJson?.(changesOfPlan(plan, prune), dryRun ? placement.Services : undefined);
  if (!hasUncheckedImages) session.print(shown === "" ? "no changes" : redactDiff(shown, flags));
  if (hasChanges(plan, prune)) process.exitCode = changesExitCode;
  if (!dryRun) return;
  session.print(`\nPlacement:\n${escapeControlInLines(placementText(placement))}`);
  const refused = placement.Services.filter(({ Refusal }) => Refusal !== "").map(
    ({ Name }) => Name,
  );
  if (refused.length > 0)
    throw failedPrecondition(
      `the cluster would refuse ${refused.join(", ")}; see the reasons above`,
    );
}
