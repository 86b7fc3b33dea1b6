/**
 * The words before a command that close all of its files from the number `first` on. LevelDB lets every child inherit
 * its files, so a confined program could otherwise write to the Raft log. It takes bash, because dash knows no file
 * numbers above 9.
 */
export function withoutInheritedFiles(first = 3): [string, ...string[]] {
  const script = `for path in /proc/self/fd/*; do
  fd=$\{path##*/}
  if ((fd >= ${first})); then exec {fd}>&-; fi
done
exec "$@"`;
  // Node's pipes are sockets, so bash would take the daemon for sshd, and read ~/.bashrc. With -p, it ignores $BASH_ENV.
  return ["bash", "--norc", "-p", "-c", script, "-"];
}
