import type { Machine } from "../support/machines/machine.ts";

/** Two machines, which `node add` gives the package. Their network is 10.0.0.0/16, as in several clouds. */
export interface Hosts {
  readonly debian12: Machine;
  readonly debian13: Machine;
}

/** Connects the docker CLI to Skep. */
export const dockerCli = "docker -H unix:///var/run/skep.sock";

/** Fetches a page from within a machine. It retries for two minutes, because emulated machines apply changes slowly. */
export function fetchFrom(machine: Machine, url: string): Promise<string> {
  const retryFlags =
    "--connect-timeout 5 --retry 60 --retry-delay 2 --retry-max-time 120 --retry-all-errors";
  return machine.run(`curl -sS ${retryFlags} ${url}`);
}

/** The command that `swarm init` and `swarm join-token` print for other hosts. */
export function joinCommandIn(output: string): string {
  const command = /^ +(skep swarm join .*)$/m.exec(output)?.[1];
  if (command === undefined) throw new Error(`there is no command to join with in: ${output}`);
  return command;
}

/**
 * Starts a slow command before the first check of the enclosing `describe`, so that neither machine is idle. The
 * returned function waits for its output.
 */
export function beginEarly(machine: () => Machine, command: string): () => Promise<string> {
  let output: Promise<string>;
  before(() => {
    output = machine().run(command, 900_000);
    output.catch(() => {}); // The check that waits for it reports the failure.
  });
  return () => output;
}
