import { type ChildProcess, type SpawnOptions, spawn as spawnChild } from "node:child_process";

/** The exit code of `spawn` for a program that is not installed. */
export const notFoundExitCode = 127;

/**
 * Node's `spawn` for the daemon: the program inherits only the descriptors in `stdio`. LevelDB opens its files without
 * O_CLOEXEC, in threads of its own, so they can only be closed after the fork. A program that kept them could write to
 * the Raft log, and would pin the space of deleted files.
 */
export const spawn = spawnClosingFiles as typeof spawnChild;

// Uses bash because dash does not support descriptors above 9.
function spawnClosingFiles(
  file: string,
  args: readonly string[],
  options: SpawnOptions = {},
): ChildProcess {
  const first = Math.max(3, Array.isArray(options.stdio) ? options.stdio.length : 0);
  const script = `for path in /proc/self/fd/*; do
  fd=$\{path##*/}
  if ((fd >= ${first})); then exec {fd}>&-; fi
done
exec "$@"`;
  // bash warns on the program's stderr of a locale that is not installed, so these variables bypass it.
  const variables = Object.entries(options.env ?? process.env);
  const isLocale = ([name]: [string, unknown]) => name.startsWith("LC_");
  const env = Object.fromEntries(variables.filter((variable) => !isLocale(variable)));
  const locale = variables.filter(isLocale).map(([name, value = ""]) => `${name}=${value}`);
  const command = [...(locale.length > 0 ? ["env", ...locale] : []), file, ...args];
  // --norc: Node's pipes are sockets, so bash would assume it was started by sshd and read ~/.bashrc.
  // -p: ignore $BASH_ENV.
  return spawnChild("bash", ["--norc", "-p", "-c", script, "-", ...command], { ...options, env });
}
