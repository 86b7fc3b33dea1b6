import { createHash } from "node:crypto";
import { parseLocation, type ResticAccess } from "./access.ts";

// Each run of restic opens an SFTP session, and a backup takes six runs or more. Servers limit logins: ufw refuses the
// sixth in 30 s. So the sessions of a node share connections, through OpenSSH's multiplexing.

/**
 * Short commands have a connection of their own. Behind the queued data of an upload they would time out on a slow link,
 * and the repository would count as unreachable.
 */
export type Lane = "short" | "long";

/** An idle connection is closed after this time, so a lane logs in at most once in ufw's interval. */
const idleSeconds = 40;
/** A command that waits for another one's login gives up after this time. */
const loginWaitSeconds = 30;

/** The sockets' folder as restic's wrapper links it, because the path of a socket is limited to 108 bytes. */
export const socketFolderLink = "/dev/shm/sockets";

export interface SshCommands {
  /** A shell script that opens the lane's connection unless it is open. It leaves ssh running in the background. */
  readonly connect: string;
  /** The arguments of the ssh that serves restic. It logs in itself if the shared connection takes no more sessions. */
  readonly sessionArguments: string;
}

/** How to reach an SFTP repository; undefined for other kinds. The key files are those that `process.ts` writes. */
export function sshCommandsFor(access: ResticAccess, lane: Lane): SshCommands | undefined {
  const location = parseLocation(access.location);
  if (location.kind !== "sftp") return undefined;
  // With the keys in its name, a connection never vouches for other keys than those that it has used.
  const name = createHash("sha256")
    .update(JSON.stringify([location, access.sftpHostKeys]))
    .update(access.sftpKey)
    .digest("hex")
    .slice(0, 32);
  const socket = `${socketFolderLink}/${lane}-${name}`;
  const settings = [
    ...["BatchMode=yes", "IdentitiesOnly=yes", "IdentityFile=/dev/shm/key", "LogLevel=ERROR"],
    ...["StrictHostKeyChecking=yes", "HostKeyAlias=repository", "CheckHostIP=no"],
    ...["UserKnownHostsFile=/dev/shm/known_hosts", "GlobalKnownHostsFile=/dev/null"],
    ...["ConnectTimeout=15", "ServerAliveInterval=15", "ServerAliveCountMax=4"],
    ...[`Port=${location.port}`, `User=${location.user}`, `ControlPath=${socket}`],
  ].map((setting) => `-o${setting}`);
  const target = `-F /dev/null ${settings.join(" ")} ${location.host}`;
  // With ControlMaster=auto, commands that start together would all log in. The mount namespace keeps the connection
  // from holding the volume that restic's wrapper mounts next.
  const connect = `
cd /
exec < /dev/null > /dev/null 8> ${socketFolderLink}/${lane}.lock
flock -w ${loginWaitSeconds} 8
! ssh -O check ${target} 2> /dev/null || exit 0
rm -f ${socket}
unshare --mount --propagation slave sh -c 'exec ssh "$@"' sh -fNM -oControlPersist=${idleSeconds} ${target} 8>&-`;
  return { connect, sessionArguments: `${target} -s sftp` };
}
