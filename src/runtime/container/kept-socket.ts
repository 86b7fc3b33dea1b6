import { closeSync } from "node:fs";
import koffi from "koffi";
import { isAlive, type ProcessIdentity } from "./process-identity.ts";

/** In conmon the socket follows the standard streams and the sync pipe. */
const keptFd = 4;
/** These system calls have the same numbers on all supported platforms. */
const [pidfdOpen, pidfdGetfd] = [434, 438];

const syscall = koffi.load(null).func("long syscall(long number, long a, long b, long c)");

/**
 * Duplicates the socket that a conmon keeps open. If it was given none, the result is another of its files, so the
 * caller must check it. Undefined if conmon has ended or the kernel refuses, as it does before Linux 5.6.
 */
export async function copyKeptSocket(
  conmon: ProcessIdentity | undefined,
): Promise<number | undefined> {
  return conmon && (await copyFileOf(conmon, keptFd));
}

/** Duplicates a file descriptor of another process. Undefined if that has ended, or the kernel refuses. */
export async function copyFileOf(
  owner: ProcessIdentity,
  ownersFd: number,
): Promise<number | undefined> {
  if (!(await isAlive(owner))) return undefined;
  const pidfd: number = syscall(pidfdOpen, owner.pid, 0, 0);
  if (pidfd < 0) return undefined;
  const fd: number = syscall(pidfdGetfd, pidfd, ownersFd, 0);
  closeSync(pidfd);
  return fd < 0 ? undefined : fd;
}
