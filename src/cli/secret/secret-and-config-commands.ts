import type { Command } from "commander";
import { checkFlagFile, readBounded, readFlagBytes } from "../../base/flag-file.ts";
import { compareNames } from "../../base/lists.ts";
import { formatAge, parseTime } from "../../client/text/units.ts";
import type { ChangeGuardFlags } from "../../operations/guard/choose-action.ts";
import { guardedWrite } from "../../operations/guard/guarded-writes.ts";
import { updateFile } from "../../operations/services/update-file.ts";
import { invalid, parseLabels } from "../../project/values/values.ts";
import { withChangeGuardFlags } from "../input/guard-flags.ts";
import { readHiddenLine, type SecretInput } from "../input/read-secret.ts";
import { addInspect } from "../output/inspect.ts";
import {
  prettySecretOrConfig,
  type SecretOrConfigJson,
} from "../output/pretty-secret-or-config.ts";
import { showingServices } from "../service/service-events.ts";
import {
  collect,
  filterQuery,
  type ListingFlags,
  labelsText,
  type OpenSession,
  onEachName,
  printList,
  type WaitFlags,
  withListFlags,
} from "../session.ts";
import { type LabelChanges, updateLabels } from "./file-labels.ts";

type Noun = "secret" | "config";

/**
 * Protects against reading a large file that was named by mistake. The daemon enforces the actual limits, which are
 * lower.
 */
const dataBytesMax = 4 * 1024 * 1024;

type UpdateOptions = WaitFlags & LabelChanges;

interface CreateOptions extends ChangeGuardFlags {
  label?: string[];
  templateDriver?: string;
  driver?: string;
}

const columns = [
  ["ID", "ID"],
  ["NAME", "Name"],
  ["CREATED", "CreatedAt"],
  ["UPDATED", "UpdatedAt"],
  ["LABELS", "Labels", "hidden"],
] as const;

/** Adds `skep secret …` */
export function addSecretCommands(program: Command, open: OpenSession): void {
  addSecretOrConfigCommands(program, "secret", open);
}

/** Adds `skep config …` */
export function addConfigCommands(program: Command, open: OpenSession): void {
  addSecretOrConfigCommands(program, "config", open);
}

function addSecretOrConfigCommands(program: Command, noun: Noun, open: OpenSession): void {
  const command = program.command(noun).description(`Manage ${noun}s`);
  const create = command.command("create");
  const update = command.command("update");
  if (noun === "secret") [create, update].forEach(withChangeGuardFlags);
  // skepd has no secret drivers and refuses them, but a dockerd may have some.
  if (noun === "secret")
    create.option("-d, --driver <driver>", "secret driver that provides the data");
  create
    .description(`Create a ${noun} from a file, or from standard input with "-"`)
    .argument("<name>")
    .argument("[file]", "file to read, or - for standard input", "-")
    .option("-l, --label <label>", "add a label, key=value", collect)
    .option(
      "--template-driver <driver>",
      "template driver; golang replaces placeholders such as {{.Service.Name}}",
    )
    .action(async (name: string, file: string, options: CreateOptions) => {
      const session = open();
      const { driver, templateDriver } = options;
      if (driver !== undefined && file !== "-") {
        throw invalid(
          "--driver",
          driver,
          "omitted when a file is given, because the driver provides the data",
        );
      }
      const data = driver === undefined ? await readData(noun, file) : Buffer.alloc(0);
      const body = {
        Name: name,
        Labels: parseLabels("--label", options.label ?? []),
        ...(driver === undefined ? {} : { Driver: { Name: driver } }),
        Data: data.toString("base64"),
        ...(templateDriver === undefined ? {} : { Templating: { Name: templateDriver } }),
      };
      const { ID } = await guardedWrite(session, options, (extras) =>
        session.client[`${noun}s`].create(body, extras),
      );
      session.print(ID);
    });
  update
    .description(`Give a ${noun} new content, and update the services that use it`)
    .argument(`<${noun}>`)
    .argument("[file]", "file to read, or - for standard input", "-")
    .option("-d, --detach", "do not wait for the services")
    .option("-q, --quiet", "do not show progress")
    .option("--label-add <label>", "add a label, key=value, and keep the content", collect)
    .option("--label-rm <key>", "remove a label, and keep the content", collect)
    .action(async (name: string, file: string, options: UpdateOptions, { args }: Command) => {
      if (options.labelAdd !== undefined || options.labelRm !== undefined) {
        if (args.length > 1) throw invalid("file", file, "left out when labels change");
        return await updateLabels(open(), noun, name, options);
      }
      await updateFile(showingServices(open()), noun, name, await readData(noun, file), options);
    });
  withListFlags(command.command("ls"))
    .alias("list")
    .description(`List ${noun}s`)
    .action(async (options: ListingFlags) => {
      const session = open();
      const filters = filterQuery(options.filter);
      const found = await session.client[`${noun}s`].list({ filters });
      found.sort((a, b) => compareNames(a.Spec.Name, b.Spec.Name));
      const age = (time: string): string => formatAge(session.now() - parseTime(time));
      const rows = found.map((object) => [
        object.ID,
        object.Spec.Name,
        age(object.CreatedAt),
        age(object.UpdatedAt),
        labelsText(object.Spec.Labels),
      ]);
      printList(session, columns, rows, options);
    });
  addInspect<SecretOrConfigJson>(command, open, {
    description: `Show details of ${noun}s`,
    argument: `<${noun}...>`,
    get: (session, name) => session.client[`${noun}s`].inspect(name),
    pretty: prettySecretOrConfig,
  });
  command
    .command("rm")
    .alias("remove")
    .description(`Remove ${noun}s that no service uses, with their earlier versions`)
    .argument(`<${noun}...>`)
    .action(onEachName(open, ({ client }, name) => client[`${noun}s`].remove(name)));
}

async function readData(noun: Noun, file: string): Promise<Buffer> {
  if (file === "-") return await readInput(noun, process.stdin);
  await checkFlagFile("[file]", file, "read");
  return await readFlagBytes("[file]", file, dataBytesMax);
}

/** Reads standard input to its end. On a terminal it first prints a prompt, and does not echo secrets. */
export async function readInput(
  noun: Noun,
  input: SecretInput,
  output: NodeJS.WritableStream = process.stderr,
): Promise<Buffer> {
  if (input.isTTY === true && noun === "secret") {
    const prompt =
      "Type the secret and press Enter; it is not shown. (For several lines, use a file.) ";
    return Buffer.from(await readHiddenLine(prompt, input, output));
  }
  if (input.isTTY === true) output.write(`Type the ${noun}, then press Ctrl-D on an empty line.\n`);
  return await readBounded(input, "standard input", dataBytesMax);
}
