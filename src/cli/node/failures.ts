// Turns what ssh, sudo and apt have printed into a cause and a remedy. All functions are pure.
import type { SshAddress } from "../../client/connection/endpoint.ts";

const linesMax = 8;

/** The tail of a program's output, which usually has the error. */
export function lastLines(output: string): string {
  const lines = output.split(/[\r\n]+/).filter((line) => line.trim() !== "");
  return lines.slice(-linesMax).join("\n");
}

export function sshFailure(address: SshAddress, stderr: string, wasLoggedIn: boolean): string {
  const { host, port, user } = address;
  const output = lastLines(stderr);
  const portFlag = port === undefined ? "" : `-p ${port} `;
  const userPrefix = user === undefined ? "" : `${user}@`;
  const login = `ssh ${portFlag}${userPrefix}${host}`;
  if (stderr.includes("IDENTIFICATION HAS CHANGED")) {
    const knownHost = /Host key for (\S+) has changed/.exec(stderr)?.[1] ?? host;
    return `its host key has changed, so it may be another machine.\nIf you have reinstalled it, run "ssh-keygen -R '${knownHost}'", and accept the new key with "${login}".`;
  }
  if (stderr.includes("Host key verification failed"))
    return `its host key is not known.\nCheck and accept the key with "${login}".`;
  if (wasLoggedIn)
    return `the connection broke${output === "" ? "." : `: ${output}`}\nCheck that "${login}" works.`;
  if (stderr.includes("Permission denied"))
    return `ssh was refused: ${output}\nName the right user, or add your key with ssh-copy-id.`;
  return `ssh cannot connect: ${output}\nCheck that the host runs and that port ${port ?? 22}/tcp is open, with "${login}".`;
}

export function sudoWantsPassword(stderr: string): boolean {
  return /password is required|authentication is required/.test(stderr);
}

export function sudoFailure(user: string, stderr: string): string {
  const rule = `put "${user} ALL=(ALL) NOPASSWD: ALL" into /etc/sudoers.d/skep there`;
  return sudoWantsPassword(stderr)
    ? `sudo wants a password from ${user}.\nRun this command in a terminal, where it asks for it, log in as root, or ${rule}.`
    : `${user} cannot use sudo: ${lastLines(stderr)}\nLog in as root, or install sudo and ${rule}.`;
}

/** The process that keeps apt from running, or undefined if apt has failed for another reason. */
export function aptLockHolder(output: string): string | undefined {
  if (!output.includes("Could not get lock")) return undefined;
  return /held by (process \d+(?: \([^)\n]*\))?)/.exec(output)?.[1] ?? "another process";
}
