/** Where skepd listens unless it is told otherwise. */
export const skepSocket = "/var/run/skep.sock";
export const dockerSocket = "/var/run/docker.sock";
/** A daemon that listens at `skepSocket` makes this file. It stays until the next boot, while the socket does not. */
export const skepSocketMark = `${skepSocket}.used`;

const enabledUnit = "/etc/systemd/system/multi-user.target.wants/skepd.service";
const dockerdPidFile = "/var/run/docker.pid";

/**
 * Pure: the socket of this machine's daemon. It is Docker's where only that is there, because a skepd may listen at it,
 * and the CLI works with a dockerd too. But a command for a skepd that is restarting or booting must not reach a dockerd.
 */
export function defaultSocket(exists: (path: string) => boolean): string {
  if (exists(skepSocket) || exists(skepSocketMark) || !exists(dockerSocket)) return skepSocket;
  return exists(enabledUnit) && exists(dockerdPidFile) ? skepSocket : dockerSocket;
}
