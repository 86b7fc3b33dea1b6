import { stat } from "node:fs/promises";
import { join } from "node:path";
import type { Command } from "commander";
import { readBounded, readFlagBytes } from "../../base/flag-file.ts";
import { formatBytes } from "../../base/size.ts";
import { findDockerfile } from "../../operations/build/context-files.ts";
import { sendBuild } from "../../operations/build/send-build.ts";
import { invalid } from "../../project/values/values.ts";
import { collect, type OpenSession, type Session } from "../session.ts";
import { type BuildFlags, buildHeaders, buildQuery, namedContexts } from "./build-flags.ts";

/** Adds `skep build` and `skep builder prune`. */
export function addBuildCommands(program: Command, open: OpenSession): void {
  program
    .command("build")
    .description("Build an image from a Dockerfile")
    .argument("<directory>", "the build context")
    .option("-t, --tag <name>", "name[:tag] of the image", collect)
    .option("-f, --file <file>", "Dockerfile, or - for standard input (default: in the directory)")
    .option("--build-arg <name=value>", "set an ARG of the Dockerfile", collect)
    .option("--label <key=value>", "add a label to the image", collect)
    .option(
      "--secret <secret>",
      "id=NAME,src=FILE or id=NAME,env=VARIABLE for RUN --mount",
      collect,
    )
    .option("--ssh <id[=path]>", "ssh agent or key for RUN --mount, such as default", collect)
    .option(
      "--build-context <name=source>",
      "a further context: a folder, or docker-image://IMAGE",
      collect,
    )
    .option("--target <stage>", "stage to build (default: the last)")
    .option("--platform <os/arch>", "platform of the image (default: this node's)")
    .option("--network <network>", "network of RUN instructions (default: bridge)")
    .option("--add-host <host:ip>", "add a line to /etc/hosts of RUN instructions", collect)
    .option("-m, --memory <bytes>", "memory limit of RUN instructions")
    .option("--no-cache", "run all steps again")
    .option("--pull", "pull base images even if this node has them")
    .option("--local", "build on this node, even if others have the label skep.builder")
    .option("-q, --quiet", "print only the ID of the image")
    .action((directory: string, options: BuildFlags) => build(open(), directory, options));
  program
    .command("builder")
    .description("Manage the build cache of this node")
    .command("prune")
    .description("Remove the build cache, unless a build is running")
    .action(async () => {
      const session = open();
      const pruned = await session.client.images.pruneBuildCache();
      session.print(`Total reclaimed space: ${formatBytes(pruned.SpaceReclaimed)}`);
    });
}

async function build(session: Session, directory: string, options: BuildFlags): Promise<void> {
  const query = buildQuery(options);
  const contexts = namedContexts(options);
  const headers = await buildHeaders(options);
  if ((await stat(directory).catch(() => undefined))?.isDirectory() !== true) {
    throw invalid("<directory>", directory, "a directory");
  }
  const file = findDockerfile(options.file ?? join(directory, "Dockerfile"));
  const dockerfile = await (file === "-"
    ? readBounded(process.stdin, "the Dockerfile")
    : readFlagBytes("--file", file));
  // Print build output unescaped, like logs, to preserve colours and progress bars.
  const print = (text: string): void => session.print(text.replace(/\n$/, ""), true);
  const dockerfilePath = file === "-" ? undefined : file;
  const { ssh = [], local: isLocal = false } = options;
  const files = { directory, dockerfile, dockerfilePath, contexts };
  await sendBuild(session, { query, headers, ...files, ssh, isLocal }, print);
}
