import type { Command } from "commander";
import { detachAdvice } from "../../api/syntax/detach-advice.ts";
import { must } from "../../base/assert.ts";
import { invalidArgument } from "../../base/errors.ts";
import { escapeControlInLines } from "../../client/text/escape-control.ts";
import type { DeployOptions } from "../../operations/deploy/context.ts";
import { unusedEnvFile, withToolService } from "../../operations/deploy/run-tool.ts";
import type { Project } from "../../operations/project/project.ts";
import { defaultTimeout } from "../../operations/releases/submit.ts";
import { resolveChoices } from "../../project/plan/resolve-images.ts";
import { shellWords } from "../../project/values/shell-words.ts";
import { invalid, parseChoice } from "../../project/values/values.ts";
import { showingBuilds } from "../build/build-output.ts";
import { withImageFlags } from "../deploy/deploy-command.ts";
import { deployAndPrint } from "../deploy/run-deploy.ts";
import { attachToRun, processRequestFields, throwNotStarted } from "../exec/attach-run.ts";
import { checkExecOptions, type ExecOptions } from "../exec/exec.ts";
import { withChangeGuardFlags } from "../input/guard-flags.ts";
import { hasUnreadInput } from "../input/unread-input.ts";
import { awaitStart } from "../job/follow-run.ts";
import { openProject, type ProjectFlags, withProjectFlags } from "../project/open-project.ts";
import { collect, type OpenSession, type Session } from "../session.ts";

interface RunOptions extends ExecOptions, ProjectFlags {
  entrypoint?: string;
  detach?: boolean;
  deps: boolean;
  build?: boolean;
  resolveImage: string;
  withRegistryAuth?: boolean;
}

/** Adds `skep service run` */
export function addServiceRun(service: Command, open: OpenSession): void {
  withImageFlags(withChangeGuardFlags(withProjectFlags(service.command("run"))))
    .description(
      "Run a command in a new task with a service's image, secrets and networks, and remove it afterwards",
    )
    .argument("<service>", "the service, or a slot such as db.2 for its volumes")
    .argument("[command...]", "follows the image's entrypoint (default: the service's command)")
    .option("--build", "build and run the service as the project has it now, without deploying it")
    .option("-d, --detach", "print the run's name, and let the command outlive this client")
    .option("--entrypoint <command>", 'replace the entrypoint; "" runs the command by itself')
    .option("-e, --env <variable>", "set an environment variable, NAME=value", collect)
    .option("-i, --interactive", "connect standard input (the default)")
    .option("--no-interactive", "give the command no input")
    .option("-t, --tty", "allocate a terminal (default: if input and output are terminals)")
    .option("-T, --no-tty", "allocate no terminal")
    .option("-u, --user <user>", "run as user[:group]")
    .option("-w, --workdir <path>", "working directory")
    .option(
      "--no-deps",
      "for a service that is not deployed: do not deploy its missing dependencies",
    )
    .option("--rm", "remove the task afterwards, which happens in any case")
    .passThroughOptions()
    .action(async (name: string, words: string[], options: RunOptions) => {
      checkExecOptions(options);
      const resolveImage = parseChoice("--resolve-image", options.resolveImage, resolveChoices);
      if (options.detach && options.interactive)
        throw invalidArgument("a detached command gets no input; leave out --interactive");
      const command = words[0] === "--" ? words.slice(1) : words;
      if (options.entrypoint === "" && command.length === 0) {
        throw invalid("--entrypoint", "", "a program, or empty with a command after the service");
      }
      const entrypointWords = shellWords(options.entrypoint ?? "");
      if (entrypointWords === undefined || (options.entrypoint && !entrypointWords[0]))
        throw invalid(
          "--entrypoint",
          options.entrypoint ?? "",
          "a program and its arguments, with all quotes closed",
        );
      const [entrypoint, args] =
        options.entrypoint === "" ? [command, []] : [entrypointWords, command];
      const session = open();
      process.exitCode = await withService(session, name, { ...options, resolveImage }, (service) =>
        run(session, service, entrypoint, args, options),
      ).catch(throwNotStarted);
    });
}

async function withService(
  session: Session,
  name: string,
  options: RunOptions & DeployOptions,
  runIn: (service: string) => Promise<number>,
): Promise<number> {
  // Outside a project, let the daemon report an unknown service.
  const project = await (options.build
    ? openProject(options)
    : openProject(options).catch(() => undefined));
  if (project === undefined) {
    if (options.envFile) throw unusedEnvFile(name);
    return await runIn(name);
  }
  // Stdout is reserved for the command's output.
  const silent = showingBuilds({ ...session, print() {} });
  const deployFirst = (missing: readonly string[]) =>
    deployDependencies(session, project, missing, options);
  return await withToolService(
    silent,
    project,
    name,
    options,
    runIn,
    options.deps ? deployFirst : undefined,
  );
}

// Prints progress to stderr, because stdout is reserved for the command's output.
async function deployDependencies(
  session: Session,
  project: Project,
  services: readonly string[],
  options: DeployOptions,
) {
  const print = (text: string) => void process.stderr.write(`${escapeControlInLines(text)}\n`);
  print(`Deploying its dependencies first: ${services.join(", ")}`);
  const deployOptions = {
    ...options,
    services,
    deps: false,
    detach: false,
    waitTimeout: defaultTimeout,
  };
  await deployAndPrint({ ...session, print, terminal: false }, project, deployOptions);
}

/** Resolves with the command's exit code, or with 0 once a detached command has started. */
async function run(
  session: Session,
  name: string,
  entrypoint: readonly string[],
  command: readonly string[],
  options: RunOptions,
): Promise<number> {
  const { client } = session;
  // Split "db.2" into service and slot. Slot 0 means that none was given.
  const [, service = name, slot = "0"] = /^(.+)\.([1-9]\d{0,8})$/.exec(name) ?? [];
  const body = {
    Slot: Number(slot),
    Entrypoint: entrypoint,
    ...processRequestFields(command, options),
  };
  if (options.detach) {
    if (options.interactive === undefined && hasUnreadInput())
      session.warn("standard input is not read, because the command is detached");
    const detached = {
      ...body,
      AttachStdin: false,
      Tty: options.tty ?? false,
      Detach: true,
    };
    const { Name } = await client.services.run(service, detached, {
      onWarning: session.warn,
    });
    // A daemon of the previous release ignores `Detach`, and only prepares an attached command.
    if (!Name) throw new Error("this daemon cannot detach a command; upgrade it first");
    session.print(Name);
    await awaitStart(session, Name);
    return 0;
  }
  const { Id } = await client.services.run(service, body);
  return await attachToRun(session, must(Id, "the ID of the command"), body, detachAdvice);
}
