import { createReadStream } from "node:fs";
import { json } from "node:stream/consumers";
import type { Command } from "commander";
import { invalidArgument } from "../../base/errors.ts";
import { checkFlagFile } from "../../base/flag-file.ts";
import { registryAuthHeaders } from "../../client/connection/registry-auth.ts";
import { checkPlatformFlag, splitReference } from "../../project/values/image-names.ts";
import { invalid } from "../../project/values/values.ts";
import { followProgress, tarHeaders } from "../output/image-progress.ts";
import { collect, type OpenSession } from "../session.ts";

interface NewImageOptions {
  change?: string[];
  message?: string;
  author?: string;
  pause?: boolean;
  platform?: string;
}

/** Adds `push`. */
export function addPush(parent: Command, open: OpenSession): void {
  parent
    .command("push")
    .description("Push an image to its registry")
    .argument("<image>")
    .option("-a, --all-tags", "push all tags of the repository")
    .option("-q, --quiet", "do not show progress")
    .action(async (name: string, { allTags = false, quiet = false }) => {
      if (name.includes("@")) throw invalid("<image>", name, "a name without a digest");
      const [repository, tag] = splitReference(name);
      if (allTags && repository !== name)
        throw invalidArgument("tag can't be used with --all-tags/-a");
      const options = {
        tag: allTags ? undefined : tag,
        headers: await registryAuthHeaders(name),
      };
      await followProgress(open(), quiet, (images, signal) =>
        images.push(repository, { ...options, signal }),
      );
    });
}

/** Adds `commit`. */
export function addCommit(parent: Command, open: OpenSession): void {
  withNewImage(parent.command("commit").argument("<container>"))
    .description("Create an image from a container of this node")
    .option("-a, --author <name>", "author of the image")
    .option("-p, --pause", "pause the container while its files are read (the default)")
    .option("--no-pause", "keep the container running")
    .action(async (container: string, repo: string | undefined, options: NewImageOptions) => {
      const { author, message: comment, change, pause = true } = options;
      const query = {
        container,
        repo,
        author,
        comment,
        changes: change?.join("\n"),
        pause: Number(pause),
      };
      const session = open();
      const body = await session.client.images.commit({ ...query, signal: session.interrupted });
      session.print(((await json(body)) as { Id: string }).Id);
    });
}

/** Adds `import`. */
export function addImport(parent: Command, open: OpenSession): void {
  withNewImage(parent.command("import").argument("<archive>", "file, URL, or - for standard input"))
    .description("Create an image from a tar archive of files")
    .option("--platform <os/arch>", "platform of the image (default: this node's)")
    .action(async (source: string, repo: string | undefined, options: NewImageOptions) => {
      const { change, message, platform } = options;
      checkPlatformFlag(platform);
      const isUrl = /^https?:\/\//.test(source);
      if (!isUrl && source !== "-") await checkFlagFile("<archive>", source, "read");
      const query = {
        fromSrc: isUrl ? source : "-",
        repo,
        message,
        platform,
        changes: change?.join("\n"),
      };
      const openArchive = () => (source === "-" ? process.stdin : createReadStream(source));
      const body = isUrl ? {} : { upload: openArchive(), headers: tarHeaders };
      await followProgress(open(), false, (images, signal) =>
        images.create({ ...query, ...body, signal }),
      );
    });
}

function withNewImage(command: Command): Command {
  return command
    .argument("[name]", "name[:tag] of the new image")
    .option(
      "-c, --change <instruction>",
      "apply a Dockerfile instruction, such as CMD or ENV",
      collect,
    )
    .option("-m, --message <text>", "comment for the history of the image");
}
