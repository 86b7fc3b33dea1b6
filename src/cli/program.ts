import type { Command } from "commander";
import { skepVersion } from "../base/version.ts";
import type { Endpoint } from "../client/connection/endpoint.ts";
import { invalid } from "../project/values/values.ts";
import { scopeOf } from "./command-scope.ts";
import { shortForms } from "./help/compose-commands.ts";
import { addExamples } from "./help/examples.ts";
import { endpointOf, expandShortForm, RootCommand, splitAtCommand } from "./root-command.ts";
import type { OpenSession } from "./session.ts";

type AddCommands = (program: Command, open: OpenSession) => void;

interface Group {
  /** The group's top-level command names, with their help texts. */
  readonly words: Readonly<Record<string, string>>;
  load(): Promise<AddCommands>;
}

// Only the group that the command line names is loaded, which keeps `skep --help` fast.
const groupsByPurpose: Readonly<Record<string, readonly Group[]>> = {
  "Deploy a project:": [
    {
      words: { deploy: "Build and deploy the project in this folder, and roll back if that fails" },
      load: async () => (await import("./deploy/deploy-command.ts")).addDeployCommand,
    },
    {
      words: { rollback: "Return the project's stack to an earlier release" },
      load: async () => (await import("./deploy/rollback.ts")).addRollback,
    },
    {
      words: { restart: "Restart services, or all running services of the project" },
      load: async () => (await import("./service/restart.ts")).addProjectRestart,
    },
    {
      words: { env: "Manage the variables that the cluster stores for a stack" },
      load: async () => (await import("./env/env-commands.ts")).addEnvCommands,
    },
    {
      words: { stack: "Manage stacks of services from compose files" },
      load: async () => (await import("./stack/stack-commands.ts")).addStackCommands,
    },
    {
      words: { adopt: "Copy a Compose project or a stack from the Docker on the nodes' hosts" },
      load: async () => (await import("./adopt/adopt-command.ts")).addAdoptCommand,
    },
  ],
  "Set up a cluster:": [
    {
      words: { swarm: "Manage the swarm" },
      load: async () => (await import("./swarm/swarm-commands.ts")).addSwarmCommands,
    },
    {
      words: { node: "Manage the nodes of the swarm" },
      load: async () => (await import("./node/node-commands.ts")).addNodeCommands,
    },
    {
      words: { context: "Manage contexts, which are named connections to daemons" },
      load: async () => (await import("./context/context-commands.ts")).addContextCommands,
    },
    {
      words: { user: "Manage who may use the swarm, and for what" },
      load: async () => (await import("./user/user-commands.ts")).addUserCommands,
    },
    {
      words: { access: "Create certificates for the API, and show your rights" },
      load: async () => (await import("./access/access-commands.ts")).addAccessCommands,
    },
  ],
  "Run services:": [
    {
      words: { service: "Manage services" },
      load: async () => (await import("./service/service-commands.ts")).addServiceCommands,
    },
    {
      words: { job: "List, follow and cancel the runs of jobs and one-off commands" },
      load: async () => (await import("./job/job-commands.ts")).addJobCommands,
    },
    {
      words: { route: "Show the host names that are routed to services" },
      load: async () => (await import("./route/route-commands.ts")).addRouteCommands,
    },
    {
      words: { volume: "Manage the volumes of this node and of the cluster" },
      load: async () => (await import("./volume/volume-commands.ts")).addVolumeCommands,
    },
    {
      words: { network: "Manage networks" },
      load: async () => (await import("./network/network-commands.ts")).addNetworkCommands,
    },
    {
      words: { secret: "Manage secrets" },
      load: async () => (await import("./secret/secret-and-config-commands.ts")).addSecretCommands,
    },
    {
      words: { config: "Manage configs" },
      load: async () => (await import("./secret/secret-and-config-commands.ts")).addConfigCommands,
    },
  ],
  "See what is going on:": [
    {
      words: { status: "List what is wrong in the swarm, and exit with 1 if anything is" },
      load: async () => (await import("./status/status-command.ts")).addStatusCommand,
    },
    {
      words: { top: "Show the resource usage and traffic of services, nodes and tasks" },
      load: async () => (await import("./top/top-command.ts")).addTopCommand,
    },
    {
      words: { timeline: "Show what happened, who did it, and which metrics were unusual" },
      load: async () => (await import("./timeline/timeline-command.ts")).addTimelineCommand,
    },
    {
      words: { dashboard: "Open the console of the swarm in a browser" },
      load: async () => (await import("./dashboard/dashboard-command.ts")).addDashboardCommand,
    },
    {
      words: {
        ps: "List the containers of this node",
        exec: "Run a command in a service, or in a container of this node",
        logs: "Show the logs of the project, of services, or of a container of this node",
        inspect: "Show details of services, or of containers on this node",
      },
      load: async () => (await import("./container/container-commands.ts")).addContainerCommands,
    },
    {
      words: {
        version: "Show the versions of the client and the daemon",
        info: "Show information about this node",
        events: "Show events of this node and the swarm as they happen",
      },
      load: async () => (await import("./system/system-commands.ts")).addSystemCommands,
    },
    {
      words: { system: "Diagnose this node, or connect to its API" },
      load: async () => (await import("./system/system-group.ts")).addSystemGroup,
    },
  ],
  "Work with images:": [
    {
      words: {
        build: "Build an image from a Dockerfile",
        builder: "Manage the build cache of this node",
      },
      load: async () => (await import("./build/build-commands.ts")).addBuildCommands,
    },
    {
      words: {
        image: "Manage the images of this node",
        images: "List images",
        load: "Load images from an archive",
        pull: "Pull an image from its registry",
        push: "Push an image to its registry",
        save: "Write images to an archive",
        import: "Create an image from a tar archive of files",
        commit: "Create an image from a container of this node",
        tag: "Add a name to an image",
        history: "Show the steps that made an image",
        rmi: "Remove images",
      },
      load: async () => (await import("./image/image-commands.ts")).addImageCommands,
    },
    {
      words: { login: "Log in to a registry", logout: "Log out of a registry" },
      load: async () => (await import("./image/login-commands.ts")).addLoginCommands,
    },
  ],
  "Get help:": [
    {
      words: { completion: "Print a script for shell completion" },
      load: async () => (await import("./completion/completion-commands.ts")).addCompletionCommands,
    },
  ],
};

/**
 * Builds the program with the commands that `argv` needs. Other commands have only a name and help, for suggestions.
 */
export async function makeProgram(
  argv: readonly string[],
  open: (endpoint: Endpoint) => ReturnType<OpenSession>,
  loadsAll = false,
): Promise<Command> {
  let scope: Endpoint["scope"];
  const openSession = (): ReturnType<OpenSession> => open({ ...endpointOf(program), scope });
  const program: Command = new RootCommand(openSession, () => makeProgram([], open, true))
    .description("Manage a Skep cluster")
    .option(
      "-H, --host <socket>",
      "address of the daemon, or a comma-separated list of managers (default: $SKEP_HOST or $DOCKER_HOST)",
    )
    .option("-c, --context <name>", "context that names the daemon (default: $SKEP_CONTEXT)")
    .option("--tlsverify", "use TLS and verify the daemon (default: $DOCKER_TLS_VERIFY)")
    .option("--tls", "use TLS without verifying the daemon")
    .option(
      "--tlscacert <file>",
      "CA of the daemon (default: ca.pem in $DOCKER_CERT_PATH or ~/.docker)",
    )
    .option("--tlscert <file>", "client certificate (default: cert.pem in the same folder)")
    .option(
      "--tlskey <file>",
      "key of the client certificate (default: key.pem in the same folder)",
    )
    .version(`skep ${skepVersion}`, "-v, --version", "show the version of this command")
    .enablePositionalOptions()
    .showSuggestionAfterError()
    .hook("preAction", (_, command) => {
      checkArguments(command);
      scope = scopeOf(command);
    })
    .exitOverride();
  const [, commandWords] = splitAtCommand(expandShortForm(argv));
  const commandName = commandWords[0];
  for (const [purpose, groups] of Object.entries(groupsByPurpose)) {
    program.commandsGroup(purpose);
    for (const group of groups) {
      if (loadsAll || Object.hasOwn(group.words, commandName ?? "")) {
        (await group.load())(program, openSession);
      } else {
        for (const [word, text] of Object.entries(group.words)) {
          program.command(word).description(text);
        }
      }
    }
  }
  program.helpCommand(true);
  const short = [...shortForms].map(([word, group]) => `  ${word.padEnd(9)}skep ${group} ${word}`);
  program.addHelpText("after", `\nShort forms, as in Compose:\n${short.join("\n")}`);
  addExamples(program, "");
  return program;
}

// Rejects empty names, which would hit a different API route: "/services/" instead of "/services/NAME".
function checkArguments(command: Command): void {
  for (const [index, argument] of command.registeredArguments.entries()) {
    const value: unknown = command.processedArgs[index];
    const words = Array.isArray(value) ? value : [value];
    // Arguments of a container's command may be empty.
    if (argument.required && argument.name() !== "command" && words.includes("")) {
      throw invalid(`<${argument.name()}>`, "", "given and not empty");
    }
  }
}

/** Turns "help service create" into "service create --help", because commander's `help` takes only one word. */
export function withHelpLast(argv: readonly string[]): readonly string[] {
  const [first, ...rest] = expandShortForm(argv);
  return first === "help" && rest.length > 1 ? [...rest, "--help"] : argv;
}
