import { keysOf, daemonOptions as options } from "../../../src/api/fields/daemon-options.ts";
import { allRoutes } from "../../../src/rest/routes/all-routes.ts";
import { allCommands } from "../manual/cli-commands.ts";

/** All names that users and programs may use. A later version must have all those of an earlier one. */
export interface Interfaces {
  /** All flags of all commands, such as "service create --name". */
  readonly commands: readonly string[];
  /** Flags of skepd and keys of its configuration file. */
  readonly daemonOptions: readonly string[];
  /** API endpoints, such as "GET /services/{id}". */
  readonly routes: readonly string[];
}

/** The interfaces of this source tree, sorted. */
export async function interfacesOfThisVersion(): Promise<Interfaces> {
  const commands = (await allCommands()).flatMap(({ path, command }) => [
    path,
    ...command.aliases().map((alias) => `${path} (alias ${alias})`),
    ...command.options
      .flatMap(({ long, short }) => [long ?? "", short ?? ""])
      .filter((flag) => flag !== "")
      .map((flag) => `${path} ${flag}`),
  ]);
  const daemonOptions = [
    ...options
      .filter(({ isKeyOnly }) => !isKeyOnly)
      .flatMap(({ name, short }) => [`--${name}`, ...(short ? [`-${short}`] : [])]),
    ...options.flatMap(keysOf).map((key) => `daemon.json: ${key}`),
  ];
  // Clients do not see the names of path parameters.
  const routes = allRoutes.map(
    ({ method, pattern }) => `${method} ${pattern.replace(/\{\w+(\*?)\}/g, "{$1}")}`,
  );
  return {
    commands: sorted(commands),
    daemonOptions: sorted(daemonOptions),
    routes: sorted(routes),
  };
}

function sorted(names: readonly string[]): string[] {
  return [...new Set(names)].sort((a, b) => (a < b ? -1 : 1));
}
