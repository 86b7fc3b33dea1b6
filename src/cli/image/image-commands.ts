import { createReadStream } from "node:fs";
import type { Command } from "commander";
import type { ImageDeleteJson, ImageSummaryJson } from "../../api/wire/image.ts";
import { invalidArgument } from "../../base/errors.ts";
import { checkFlagFile } from "../../base/flag-file.ts";
import { formatBytes } from "../../base/size.ts";
import { registryAuthHeaders } from "../../client/connection/registry-auth.ts";
import { formatAge, shortId } from "../../client/text/units.ts";
import { checkPlatformFlag, splitReference } from "../../project/values/image-names.ts";
import { untilFilter } from "../input/times.ts";
import { followProgress, tarHeaders } from "../output/image-progress.ts";
import { addInspect } from "../output/inspect.ts";
import { writeOutputFile } from "../output/output-file.ts";
import {
  collect,
  filterQuery,
  forEachName,
  type ListingFlags,
  type OpenSession,
  printList,
  type Session,
} from "../session.ts";
import { formatHelp } from "../text/list.ts";
import { addHistory } from "./image-history.ts";
import { addCommit, addImport, addPush } from "./image-writes.ts";

interface LoadOptions {
  input?: string;
  quiet?: boolean;
}

interface PullOptions {
  quiet?: boolean;
  platform?: string;
}

const columns = [
  ["REPOSITORY", "Repository"],
  ["TAG", "Tag"],
  ["IMAGE ID", "ID"],
  ["CREATED", "CreatedSince"],
  ["SIZE", "Size"],
  ["DIGEST", "Digest", "hidden"],
  ["CREATED AT", "CreatedAt", "hidden"],
] as const;

/** Adds `skep image …`, and docker's short forms such as `images`, `pull` and `rmi`. */
export function addImageCommands(program: Command, open: OpenSession): void {
  const image = program.command("image").description("Manage the images of this node");
  addList(image, "ls", open).alias("list");
  addList(program, "images", open);
  for (const add of [addLoad, addSave, addPull, addPush, addImport, addTag, addHistory]) {
    add(image, open);
    add(program, open);
  }
  addCommit(program, open);
  addRemove(image, "rm", open).alias("remove");
  addRemove(program, "rmi", open);
  addPrune(image, open);
  addInspect(image, open, {
    description: "Show details of images",
    argument: "<image...>",
    get: (session, name) => session.client.images.inspect(name),
  });
}

function addList(parent: Command, name: string, open: OpenSession): Command {
  return parent
    .command(name)
    .description("List images")
    .argument("[repository]", "show only this repository[:tag]")
    .option("-a, --all", "accepted for compatibility; there are no intermediate images")
    .option("-f, --filter <filter>", "filter by key=value, such as dangling=true", collect)
    .option("-q, --quiet", "print only IDs")
    .option("--no-trunc", "do not shorten IDs")
    .option("--format <format>", formatHelp)
    .action(async (repository: string | undefined, options: ListingFlags) =>
      list(open(), repository, options),
    );
}

function addLoad(parent: Command, open: OpenSession): void {
  parent
    .command("load")
    .description("Load images from an archive of `docker save` or an OCI layout")
    .option("-i, --input <file>", "archive to read (default: standard input)")
    .option("-q, --quiet", "do not show progress")
    .action(async ({ input, quiet = false }: LoadOptions) => {
      if (input === undefined && process.stdin.isTTY) {
        throw invalidArgument(
          "no archive is given: name a file with --input, or pipe the archive to standard input",
        );
      }
      if (input !== undefined) await checkFlagFile("--input", input, "read");
      const upload = input === undefined ? process.stdin : createReadStream(input);
      await followProgress(open(), quiet, (images, signal) =>
        images.load({ quiet: quiet ? 1 : 0, upload, headers: tarHeaders, signal }),
      );
    });
}

function addPull(parent: Command, open: OpenSession): void {
  parent
    .command("pull")
    .description("Pull an image from its registry")
    .argument("<image>")
    .option("-q, --quiet", "do not show progress")
    .option("--platform <os/arch>", "platform of the image (default: this node's)")
    .action(async (name: string, { quiet = false, platform }: PullOptions) => {
      checkPlatformFlag(platform);
      const [fromImage, tag] = splitReference(name);
      const options = { fromImage, tag, platform, headers: await registryAuthHeaders(name) };
      await followProgress(open(), quiet, (images, signal) =>
        images.create({ ...options, signal }),
      );
    });
}

function addRemove(parent: Command, name: string, open: OpenSession): Command {
  return parent
    .command(name)
    .description("Remove images")
    .argument("<image...>")
    .option("-f, --force", "remove images that have several names or belong to stopped containers")
    .action(async (names: string[], options: { force?: boolean }) => {
      const session = open();
      await forEachName(session, names, async (name) => {
        const removed = await session.client.images.remove(name, { force: options.force ? 1 : 0 });
        return removed.map(deletedLine).join("\n");
      });
    });
}

function addPrune(parent: Command, open: OpenSession): void {
  parent
    .command("prune")
    .description("Remove the images of this node that have no tag and no container")
    .option("-a, --all", "remove those with a tag too")
    .option("--filter <filter>", "filter by until, label or label!, as key=value", collect)
    .option("-f, --force", "accepted for compatibility; this command never prompts")
    .action(async ({ all = false, filter }: { all?: boolean; filter?: string[] }) => {
      const session = open();
      const texts = filter?.map((text) => untilFilter(text, session.now()));
      const filters = filterQuery(texts, { dangling: [String(!all)] });
      const { ImagesDeleted, SpaceReclaimed } = await session.client.images.prune({ filters });
      for (const entry of ImagesDeleted ?? []) session.print(deletedLine(entry));
      session.print(`Total reclaimed space: ${formatBytes(SpaceReclaimed)}`);
    });
}

function deletedLine(entry: ImageDeleteJson): string {
  return "Untagged" in entry ? `Untagged: ${entry.Untagged}` : `Deleted: ${entry.Deleted}`;
}

function addSave(parent: Command, open: OpenSession): void {
  parent
    .command("save")
    .description("Write images to an archive")
    .argument("<image...>")
    .requiredOption("-o, --output <file>", "archive file to write")
    .action(async (names: string[], options: { output: string }) => {
      await checkFlagFile("--output", options.output, "written");
      const body = await open().client.images.save({ names });
      await writeOutputFile(options.output, body);
    });
}

function addTag(parent: Command, open: OpenSession): void {
  parent
    .command("tag")
    .description("Add a name to an image")
    .argument("<image>")
    .argument("<name>")
    .action(async (name: string, target: string) => {
      const [repo, tag] = splitReference(target);
      await open().client.images.tag(name, { repo, tag });
    });
}

async function list(
  session: Session,
  repository: string | undefined,
  options: ListingFlags,
): Promise<void> {
  const referenceFilter = repository === undefined ? {} : { reference: [repository] };
  const images = await session.client.images.list({
    filters: filterQuery(options.filter, referenceFilter),
  });
  const id = ({ Id }: ImageSummaryJson): string => (options.trunc ? shortId(Id) : Id);
  if (options.quiet === true) {
    for (const image of images) session.print(id(image));
    return;
  }
  const rows = images.flatMap((image) =>
    (image.RepoTags.length > 0 ? image.RepoTags : ["<none>:<none>"]).map((name) => {
      const index = name.lastIndexOf(":");
      const age = formatAge(session.now() - image.Created * 1000);
      const repository = name.slice(0, index);
      const digest = image.RepoDigests.find((text) => text.startsWith(`${repository}@`));
      return [
        repository,
        name.slice(index + 1),
        id(image),
        age,
        formatBytes(image.Size),
        digest?.slice(repository.length + 1) ?? "<none>",
        new Date(image.Created * 1000).toISOString(),
      ];
    }),
  );
  printList(session, columns, rows, options);
}
