import type { Command } from "commander";
import { invalid } from "../../project/values/values.ts";
import { type OpenSession, type Session, throwAll } from "../session.ts";
import { formatTemplate, isTemplate } from "../text/list.ts";

/** A kind of object that has an `inspect` command, such as nodes: how the command describes, finds and shows them. */
export interface InspectedKind<T> {
  readonly description: string;
  /** Commander's notation of the arguments, such as "<node...>". */
  readonly argument: string;
  /** Resolves with a list if a name can mean several objects. */
  readonly get: (session: Session, name: string, options: InspectOptions) => Promise<T | T[]>;
  /** The readable summary for `--pretty`. */
  readonly pretty?: (object: T) => string;
}

export interface InspectOptions {
  readonly format?: string;
  readonly pretty?: boolean;
  readonly verbose?: boolean;
  readonly cluster?: boolean;
}

/**
 * Adds an `inspect` subcommand. Like docker, it prints a JSON array, or with `--format` the text of a template for each
 * object.
 */
export function addInspect<T>(parent: Command, open: OpenSession, kind: InspectedKind<T>): Command {
  const command = parent
    .command("inspect")
    .description(kind.description)
    .argument(kind.argument)
    .option("-f, --format <format>", "json, or a Go template: '{{.ID}}', '{{json .Spec}}'")
    .action(async (names: string[], options: InspectOptions) => show(open(), names, options, kind));
  if (kind.pretty !== undefined)
    command.option("--pretty", "print a readable summary instead of JSON");
  return command;
}

async function show<T>(
  session: Session,
  names: readonly string[],
  options: InspectOptions,
  kind: InspectedKind<T>,
): Promise<void> {
  const render = rendererOf(options, kind);
  const found: T[] = [];
  const errors: unknown[] = [];
  for (const name of names) {
    try {
      const result = await kind.get(session, name, options);
      found.push(...(Array.isArray(result) ? result : [result]));
    } catch (error) {
      errors.push(error);
    }
  }
  const text = render(found);
  if (text !== "") session.print(text, isTemplate(options.format));
  throwAll(errors);
}

// Called before any object is requested, so that an invalid template is reported even when no object exists.
function rendererOf<T>(
  { format, pretty }: InspectOptions,
  kind: InspectedKind<T>,
): (objects: readonly T[]) => string {
  if (pretty === true && kind.pretty !== undefined) {
    if (format !== undefined) throw invalid("--format", format, "omitted when --pretty is given");
    const summaryOf = kind.pretty;
    return (objects) => objects.map(summaryOf).join("\n\n");
  }
  if (format === undefined) return (objects) => JSON.stringify(objects, null, 4);
  if (format === "json") {
    return (objects) => objects.map((object) => JSON.stringify(object)).join("\n");
  }
  const template = formatTemplate(format, "no value");
  return (objects) => objects.map((object) => template.render(object)).join("\n");
}
