import { readFileSync, statSync } from "node:fs";
import { dirname, resolve } from "node:path";
import type { Command } from "commander";
import { decodeText } from "../../base/decode-text.ts";
import { ClusterError } from "../../base/errors.ts";
import { deployStack } from "../compose/deploy/deploy-stack.ts";
import { dryRun, tryDryRun } from "../compose/deploy/dry-run.ts";
import { withChangedSecrets } from "../compose/deploy/file-versions.ts";
import { makePlan } from "../compose/deploy/make-plan.ts";
import { hasChanges, type StackPlan } from "../compose/deploy/plan-stack.ts";
import { diffText, placementText } from "../compose/deploy/print-diff.ts";
import type { ResolveImage } from "../compose/deploy/resolve-images.ts";
import type { ComposeSource } from "../compose/files/load.ts";
import { checkStackName } from "../compose/names.ts";
import { configText } from "../compose/print-config.ts";
import { problemLine } from "../compose/problems.ts";
import { readStack } from "../compose/read-stack.ts";
import type { Purpose } from "../compose/schema/check-project.ts";
import type { StackModel } from "../compose/stack-model.ts";
import { checkFileSize, readBounded, readFlagFile } from "../input/flag-file.ts";
import { parseChoice, parseDuration } from "../input/values.ts";
import { escapeControlInLines } from "../output/escape-control.ts";
import { collect, type OpenSession, type Session } from "../session.ts";
import { addStackLists } from "./stack-lists.ts";
import { addStackRemoval } from "./stack-removal.ts";

interface FileOptions {
  readonly composeFile?: readonly string[];
}

interface DiffOptions extends FileOptions {
  readonly prune?: boolean;
  readonly resolveImage: string;
}

interface DeployFlags extends DiffOptions {
  readonly withRegistryAuth?: boolean;
  readonly detach?: boolean;
  readonly quiet?: boolean;
  readonly dryRun?: boolean;
  readonly waitTimeout: string;
}

/** The exit code of `diff` and `deploy --dry-run` when a deployment would change something. */
const changesExitCode = 2;

/** Adds `skep stack …` */
export function addStackCommands(program: Command, open: OpenSession): void {
  const stack = program
    .command("stack")
    .description("Manage stacks of services from compose files");
  withPlanFlags(
    stack
      .command("deploy")
      .alias("up")
      .description("Create a stack, or update it to match its compose files")
      .argument("<stack>"),
  )
    .option("-d, --detach", "do not wait for anything but dependencies (default: wait for jobs)")
    .option("--no-detach", "wait for the result; the same as --detach=false")
    .option("-q, --quiet", "do not show progress")
    .option("--with-registry-auth", "send the registry credentials to the nodes")
    .option(
      "--dry-run",
      "only show the changes and where tasks would run (exit code 2 if there are changes)",
    )
    .option(
      "--wait-timeout <duration>",
      "maximum time to wait for each dependency, and for jobs",
      "10m",
    )
    .action(async (name: string, flags: DeployFlags) => deploy(open(), name, flags));
  withPlanFlags(
    stack
      .command("diff")
      .description(
        "Show what deploy would create, change and remove (exit code 2 if there are changes)",
      )
      .argument("<stack>"),
  ).action(async (name: string, options: DiffOptions) => diff(open(), name, options));
  withFiles(
    stack
      .command("config")
      .description("Print the merged compose files with variables replaced, in long syntax"),
  ).action(async (options: FileOptions) => {
    const { model, warnings } = await readModel(options, "print");
    for (const warning of warnings)
      process.stderr.write(`WARNING: ${escapeControlInLines(warning)}\n`);
    process.stdout.write(`${configText(model)}\n`);
  });
  addStackRemoval(stack, open);
  addStackLists(stack, open);
}

function withFiles(command: Command): Command {
  return command.option(
    "-c, --compose-file <file>",
    "compose file, or - for standard input; repeat the flag to merge several files",
    collect,
  );
}

function withPlanFlags(command: Command): Command {
  return withFiles(command)
    .option("--prune", "remove services that are no longer in the compose files")
    .option(
      "--resolve-image <when>",
      "when to ask the registry for image digests: always, changed or never",
      "always",
    );
}

async function deploy(session: Session, name: string, flags: DeployFlags): Promise<void> {
  const waitTimeoutMs = parseDuration("--wait-timeout", flags.waitTimeout) / 1e6;
  const plan = await planOf(session, name, flags);
  if (flags.dryRun === true) {
    await showPlan(session, plan, flags.prune ?? false);
    return;
  }
  await deployStack(session, plan, {
    prune: flags.prune ?? false,
    withRegistryAuth: flags.withRegistryAuth ?? false,
    detach: flags.detach ?? true,
    awaitsJobs: flags.detach === undefined,
    quiet: flags.quiet ?? false,
    waitTimeoutMs,
  });
}

async function diff(session: Session, name: string, options: DiffOptions): Promise<void> {
  const prune = options.prune ?? false;
  const plan = await planOf(session, name, options);
  const preview = await tryDryRun(session, plan, prune);
  printChanges(session, withChangedSecrets(plan, preview?.ChangedSecrets ?? []), prune);
}

async function showPlan(session: Session, plan: StackPlan, prune: boolean): Promise<void> {
  const first = await dryRun(session, withChangedSecrets(plan, []), prune);
  const complete = withChangedSecrets(plan, first.ChangedSecrets);
  // The users of a changed secret get new tasks.
  const result = first.ChangedSecrets.length > 0 ? await dryRun(session, complete, prune) : first;
  printChanges(session, complete, prune);
  session.print(`\nPlacement:\n${escapeControlInLines(placementText(result))}`);
  const refused = result.Services.filter(({ Refusal }) => Refusal !== "").map(({ Name }) => Name);
  if (refused.length > 0) {
    throw new ClusterError(
      "FAILED_PRECONDITION",
      `the cluster would refuse ${refused.join(", ")}; see the reasons above`,
    );
  }
}

function printChanges(session: Session, plan: StackPlan, prune: boolean): void {
  for (const warning of plan.warnings) session.warn(warning);
  const shown = diffText(plan, prune);
  session.print(shown === "" ? "no changes" : escapeControlInLines(shown));
  if (hasChanges(plan, prune)) process.exitCode = changesExitCode;
}

async function planOf(session: Session, name: string, options: DiffOptions): Promise<StackPlan> {
  checkStackName(name);
  const when: ResolveImage = parseChoice("--resolve-image", options.resolveImage, [
    "always",
    "changed",
    "never",
  ]);
  const { model, warnings } = await readModel(options, "deploy");
  for (const warning of warnings) session.warn(warning);
  return await makePlan(session, name, model, when);
}

/** Reads the files of `--compose-file`. Throws all errors together, each with its source location. */
async function readModel(
  { composeFile = [] }: FileOptions,
  purpose: Purpose,
): Promise<{ model: StackModel; warnings: string[] }> {
  const paths = composeFile.flatMap((path) => path.split(","));
  const first = paths[0];
  if (first === undefined) {
    throw new ClusterError(
      "INVALID_ARGUMENT",
      "no compose file is given: name one with -c, or use -c - for standard input",
    );
  }
  const sources: ComposeSource[] = [];
  for (const file of paths) {
    const content =
      file === "-"
        ? decodeText(await readBounded(process.stdin, "standard input"), "standard input")
        : await readFlagFile("--compose-file", file);
    sources.push({ file, text: content });
  }
  const folder = first === "-" ? process.cwd() : dirname(resolve(first));
  const environment = (name: string): string | undefined => process.env[name];
  const files = { readBytes: readProjectFile };
  const { model, problems } = readStack(sources, folder, environment, files, purpose);
  problems.check();
  return { model, warnings: problems.warnings.map(problemLine) };
}

function readProjectFile(path: string): Buffer | undefined {
  const found = statSync(path, { throwIfNoEntry: false });
  if (found?.isFile() !== true) return undefined;
  checkFileSize(found.size, path);
  return readFileSync(path);
}
