import type { Command } from "commander";
import { parseChoice } from "../../project/values/values.ts";
import type { OpenSession } from "../session.ts";
import { completionScripts, shells } from "./completion-scripts.ts";

/** Adds `skep completion SHELL` */
export function addCompletionCommands(program: Command, open: OpenSession): void {
  program
    .command("completion")
    .description("Print a script that lets a shell complete commands, flags and object names")
    .argument(`<${shells.join("|")}>`)
    .action((shell: string) => {
      open().print(completionScripts[parseChoice("the shell", shell, shells)]);
    });
}
