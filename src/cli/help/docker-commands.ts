import { CliCommand } from "../command.ts";

const dockerOnly = [
  ..."run create start stop restart kill pause unpause update rename rm wait".split(" "),
  ..."cp attach stats port diff export container".split(" "),
];

/**
 * Suggests an alternative for a command that only docker has. `host` is the daemon in use. Undefined for other
 * commands.
 */
export function hintForDockerCommand(word: string, host: string): string | undefined {
  if (dockerOnly.includes(word)) {
    const service = word === "run" ? "; for a service of the cluster: skep service create" : "";
    return `skep has no command "${word}"; docker's works with skepd: docker -H ${host} ${word} …${service}`;
  }
  if (word === "compose")
    return 'skep has no command "compose"; use skep deploy, or skep stack deploy -c FILE STACK';
  if (word === "buildx") return 'skep has no command "buildx"; use skep build';
  if (word === "search") {
    return 'skep has no command "search", because registries have no common API for it; use their web sites';
  }
  return undefined;
}

/** A hidden command that fails with the suggestion of `hintForDockerCommand`. */
export function dockerOnlyCommand(word: string, hint: () => string): CliCommand {
  const command = new CliCommand(word);
  command
    .helpOption(false)
    .allowUnknownOption()
    .allowExcessArguments()
    .argument("[words...]")
    .action(() => {
      throw new Error(hint());
    });
  return command;
}
