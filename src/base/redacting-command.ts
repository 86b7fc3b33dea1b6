import { Command, type ErrorOptions } from "commander";

/** A command whose error does not list surplus arguments, which are often a key or a part of a password. */
export class RedactingCommand extends Command {
  override error(message: string, options?: ErrorOptions): never {
    const listsArguments = options?.code === "commander.excessArguments";
    return super.error(
      listsArguments ? message.replace(/(?<=but got \d+):.*/s, ".") : message,
      options,
    );
  }
}
