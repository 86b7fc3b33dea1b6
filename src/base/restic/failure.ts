import { ClusterError, type ErrorCode, isClusterError } from "../errors.ts";
import type { Exit } from "./process.ts";

/** Why restic has failed. It is `details.restic` of the error. */
export type Reason =
  | "no-program"
  | "password"
  | "host-key"
  | "denied"
  | "locked"
  | "full"
  | "unreachable"
  | "missing"
  | "other-repository"
  | "no-snapshot"
  | "damaged"
  | "incomplete"
  | "unknown";

interface Kind {
  readonly code: ErrorCode;
  /** What restic 0.14 to 0.18 and ssh print. Only the later versions have exit codes for some of these. */
  readonly pattern?: RegExp;
  readonly text: (location: string) => string;
}

// The first that matches counts. For example, restic asks "Is there a repository…?" also when the server is down.
const kinds: Readonly<Record<Reason, Kind>> = {
  "no-program": {
    code: "FAILED_PRECONDITION",
    pattern: /exec: .*: not found|executable file not found/,
    text: (at) =>
      at.startsWith("sftp:")
        ? 'restic or ssh is not installed: run "apt install restic openssh-client"'
        : 'restic is not installed: run "apt install restic"',
  },
  password: {
    code: "INVALID_ARGUMENT",
    pattern: /wrong password|empty password/,
    text: (at) =>
      `the password does not open the repository ${at}: give the one that it was made with`,
  },
  "host-key": {
    code: "FAILED_PRECONDITION",
    pattern: /Host key verification failed/,
    text: (at) =>
      `the server of the repository ${at} does not have the given host key: compare it with /etc/ssh/ssh_host_*_key.pub on the server`,
  },
  locked: {
    code: "UNAVAILABLE",
    pattern: /repository is already locked/,
    text: (at) =>
      `the repository ${at} is locked by another restic: try again later; the lock of a dead host ends after 30 minutes`,
  },
  full: {
    code: "RESOURCE_EXHAUSTED",
    pattern: /no space left on device|quota exceeded/i,
    text: (at) => `the disk of this node or of the repository ${at} is full: make room`,
  },
  denied: {
    code: "FAILED_PRECONDITION",
    pattern:
      /permission denied|access ?denied|access key id|signature we calculated|SignatureDoesNotMatch|InvalidAccessKeyId|read-only file system|Load key/i,
    text: (at) => `access to the repository ${at} is denied: check its keys and their rights`,
  },
  unreachable: {
    code: "UNAVAILABLE",
    pattern:
      /dial tcp|connection (refused|reset|timed out|lost|closed)|no route to host|network is unreachable|no such host|resolve hostname|i\/o timeout|x509:|tls:|HTTP response to HTTPS|unable to start the sftp session/i,
    text: (at) =>
      `the repository ${at} cannot be reached: check its address, its server and the network`,
  },
  missing: {
    code: "NOT_FOUND",
    pattern:
      /(repository|bucket) does not exist|unable to open config file.*(no such file|does not exist)/,
    text: (at) =>
      `there is no repository at ${at}: ${at.startsWith("/") ? "the same shared folder must be mounted there on every node" : "check the location"}`,
  },
  "other-repository": {
    code: "FAILED_PRECONDITION",
    text: (at) =>
      `${at} holds another repository than the one that was set: ${at.startsWith("/") ? "mount the same shared folder there on every node, or " : ""}set the repository again`,
  },
  "no-snapshot": {
    code: "NOT_FOUND",
    pattern: /no matching ID found|failed to find snapshot|invalid id/,
    text: (at) => `the repository ${at} does not have this snapshot: list the backups again`,
  },
  damaged: {
    code: "DATA_LOSS",
    pattern:
      /ciphertext verification failed|invalid data returned|not found in (repository|index)|hash (does not match|mismatch)|wrong data returned|is damaged|file is too short|(Load\(<|StreamPack|ReadFull).*(no such file|does not exist|EOF)|Unknown blob|blob <\S+> not found/i,
    text: (at) =>
      `data in the repository ${at} is damaged: use another snapshot, and run "skep swarm repository repair"`,
  },
  incomplete: {
    code: "ABORTED",
    text: () => "some files could not be read, so the backup does not count: try again",
  },
  unknown: { code: "INTERNAL", text: (at) => `restic failed with the repository ${at}` },
};

const quoteLengthMax = 300;
const retried = /returned error, retrying after \S+ (.*)/;

/** Pure: the error for a restic that has failed. `otherwise` is the reason if its output shows none. */
export function explainExit(
  location: string,
  exit: Exit,
  otherwise: Reason = "unknown",
): ClusterError {
  const lines = exit.errors.split("\n").filter((line) => line.trim() !== "");
  for (const [reason, { pattern }] of Object.entries(kinds)) {
    const line = lines.findLast((candidate) => pattern?.test(withoutPaths(candidate, location)));
    if (line !== undefined) return resticError(reason as Reason, location, line);
  }
  // restic 0.18 retries whatever the server answers, and when it is stopped it says only that it was cancelled.
  const answer = lines.map((line) => retried.exec(line)?.[1]).findLast(Boolean);
  if (answer && otherwise === "unreachable") return resticError("unknown", location, answer);
  const said = lines.find((line) => line.includes("Fatal:")) ?? lines[0];
  const ended =
    exit.code === null
      ? "it was killed, most likely because the node is out of memory"
      : `exit code ${exit.code}`;
  return resticError(otherwise, location, otherwise === "unknown" ? (said ?? ended) : "");
}

/** Pure: whether restic says that it will repeat a request which the server has refused for good. */
export function retriesInVain(location: string, line: string): boolean {
  return (
    retried.test(line) &&
    failedFor(explainExit(location, { code: 1, errors: line }), "denied", "missing")
  );
}

/** Pure: an error in plain words, followed by restic's own. */
export function resticError(reason: Reason, location: string, said = ""): ClusterError {
  const { code, text } = kinds[reason];
  const isPlain =
    ["no-program", "password", "host-key"].includes(reason) ||
    (reason === "missing" && !said.includes("bucket does not exist")) ||
    said === "";
  const quote = (retried.exec(said)?.[1] ?? said)
    .replaceAll(/\p{Cc}/gu, " ")
    .replace(/^Fatal: /, "")
    .trim();
  const message = `${text(location)}${isPlain ? "" : ` (${quote.slice(0, quoteLengthMax)})`}`;
  return new ClusterError(code, message, { details: { restic: reason } });
}

/** Whether restic has failed for one of these reasons. */
export function failedFor(error: unknown, ...reasons: Reason[]): error is ClusterError {
  return isClusterError(error) && reasons.some((reason) => reason === error.details["restic"]);
}

// Users name the repository and the files of their volumes, so a file "wrong password.txt" must not count as a sign.
function withoutPaths(line: string, location: string): string {
  const path = location.replace(/^[^/]*(\/\/[^/]*)?/, "");
  const rest = path.length > "/o".length ? line.replaceAll(path, "") : line;
  return rest.replaceAll(/_data\/.*?(?=: |"|$)/g, "");
}
