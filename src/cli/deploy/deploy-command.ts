import type { Command } from "commander";
import { withDowngradeFlag } from "../input/guard-flags.ts";
import { withProjectFlags } from "../project/open-project.ts";
import { collect, type OpenSession } from "../session.ts";
import { diffSession } from "./diff-json.ts";
import { queueOption, withPruneFlag, withReleaseFlags } from "./release-flags.ts";
import { type DeployFlags, runDeploy } from "./run-deploy.ts";

/** Adds `skep deploy`. */
export function addDeployCommand(program: Command, open: OpenSession): void {
  const command = program.command("deploy");
  withProjectFlags(command);
  withPruneFlag(command);
  withUpFlags(command);
  withDropFlag(command);
  withBuildFlags(command);
  withImageFlags(command);
  command.addOption(queueOption());
  command
    .description("Build and deploy the project in this folder, and roll back if that fails")
    .argument("[service...]", "deploy only these services, and those that they depend on")
    .option(
      "--expires <time>",
      "remove this new stack and its own volumes after a time such as 3d; on later deploys, pass a time to restart the countdown, or 'never' to cancel it",
    )
    .option(
      "--ignore-traffic",
      "keep this release even if it answers requests with errors, and skip canaries",
    )
    .option(
      "-V, --renew-anon-volumes",
      "begin with new anonymous volumes; a rollback returns to the previous ones",
    )
    .option("-c, --compose-file <file>", "the same as --file", collect);
  withDowngradeFlag(withReleaseFlags(command)).action((services: string[], flags: DeployFlags) =>
    runDeploy(diffSession(open(), flags), flags, services),
  );
}

/** Adds the flags for builds and variables that `deploy` and `stack diff` share. */
export function withBuildFlags(command: Command): Command {
  return command
    .option("--env-from <stack>", "at the first deploy, start with the variables of that stack")
    .option(
      "--with-file <path>",
      "give a preview this file or folder, although it is not in git",
      collect,
    )
    .option("--build", "build the images whose inputs have changed (the default)")
    .option("--no-build", "keep the images that the stack has built before")
    .option("--build-arg <name=value>", "set an ARG of the Dockerfiles for this deploy", collect)
    .option("--no-cache", "run all steps of the builds again")
    .option("--pull", "pull base images even if the node has them");
}

/** Adds the flags for registries, which `stack deploy` has too. */
export function withImageFlags(command: Command): Command {
  return command
    .option(
      "--resolve-image <when>",
      "when to ask the registry for image digests: always, changed or never",
      "always",
    )
    .option(
      "--with-registry-auth",
      "store your registry logins in the swarm, for pulls after the deploy",
    );
}

/** Adds `--profile`, `--no-deps` and `--as-compose`. */
export function withUpFlags(command: Command): Command {
  return command
    .option(
      "--profile <name>",
      "include the services of this profile, or * for all profiles (default: COMPOSE_PROFILES)",
      collect,
    )
    .option(
      "--no-deps",
      "leave out the services that the named ones depend on, and do not wait for them",
    )
    .option(
      "--as-compose",
      "also apply Compose semantics to services that have those of `stack deploy`, which restarts them",
    );
}

export function withDropFlag(command: Command): Command {
  return command.option(
    "--drop-file <path>",
    "remove an ignored file or folder that the cluster stores and this checkout lacks",
    collect,
  );
}
