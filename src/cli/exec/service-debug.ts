import type { Command } from "commander";
import { registryAuthHeaders } from "../../client/connection/registry-auth.ts";
import { invalid } from "../../project/values/values.ts";
import { CliCommand } from "../command.ts";
import { collect, type OpenSession, type Session } from "../session.ts";
import { attachToRun, processRequestFields, throwNotStarted } from "./attach-run.ts";
import { checkExecOptions, type ExecOptions } from "./exec.ts";
import { taskIdOf } from "./service-exec.ts";

/** A small official image that exists for all architectures. */
const defaultImage = "busybox:1.37";

interface DebugOptions extends ExecOptions {
  image: string;
  withRegistryAuth?: boolean;
}

/** Adds `skep service debug` */
export function addServiceDebug(service: Command, open: OpenSession): void {
  const debugCommand = new DebugCommand("debug").copyInheritedSettings(service);
  service.addCommand(debugCommand);
  debugCommand
    .description(
      "Open a shell from an image with tools in a task's network and processes, with its files at /task",
    )
    .argument("<service>", "the service, a slot such as web.2, or a task's ID")
    .argument("[command...]", "a program of that image (default: bash, or else sh)")
    .option("--image <image>", "the image with the tools", defaultImage)
    .option("--with-registry-auth", "send your login for that image to the task's node")
    .option("-e, --env <variable>", "set an environment variable, NAME=value", collect)
    .option("-i, --interactive", "connect standard input (the default)")
    .option("--no-interactive", "give the command no input")
    .option("-t, --tty", "allocate a terminal (default: if input and output are terminals)")
    .option("-T, --no-tty", "allocate no terminal")
    .option("-u, --user <user>", "run as user[:group] (default: the task's)")
    .option("-w, --workdir <path>", "working directory (default: /task)")
    .passThroughOptions()
    .action(async (name: string, command: string[], options: DebugOptions) => {
      checkExecOptions(options);
      if (!/^\S+$/.test(options.image))
        throw invalid("--image", options.image, "an image such as alpine:3");
      if (command[0]?.startsWith("-"))
        throw invalid("command", command[0], "a program; flags go before it");
      process.exitCode = await debug(open(), name, command, options).catch(throwNotStarted);
    });
}

/**
 * Accepts flags both before and after the service name. Flags after the first word of the command belong to that
 * command.
 */
class DebugCommand extends CliCommand {
  override parseOptions(argv: string[]): ReturnType<Command["parseOptions"]> {
    const before = super.parseOptions(argv);
    const [name, ...rest] = before.operands;
    if (name === undefined || before.unknown.length > 0) return before;
    const { operands, unknown } = super.parseOptions(rest);
    return { operands: [name, ...operands], unknown };
  }
}

async function debug(
  session: Session,
  name: string,
  command: readonly string[],
  options: DebugOptions,
): Promise<number> {
  const body = { ...processRequestFields(command, options), Image: options.image };
  const headers = options.withRegistryAuth ? await registryAuthHeaders(options.image) : {};
  const { Id } = await session.client.tasks.debug(await taskIdOf(session, name), body, { headers });
  return await attachToRun(session, Id, body);
}
