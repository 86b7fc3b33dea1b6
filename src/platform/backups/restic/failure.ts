import { ClusterError, type ErrorCode, isClusterError } from "../../../base/errors.ts";
import type { Exit } from "./process.ts";

/** Why restic failed. Stored in the error's `details.restic`. */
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
  | "not-removed"
  | "unknown";

interface FailureKind {
  readonly code: ErrorCode;
  /**
   * Matches the stderr of restic 0.14 to 0.18 and ssh. Exit codes do not suffice: only newer versions have specific
   * ones.
   */
  readonly pattern?: RegExp;
  readonly text: (location: string) => string;
}

// Order matters, since the first match wins. For example, restic also prints "Is there a repository…?" when the server
// is down.
const kinds: Readonly<Record<Reason, FailureKind>> = {
  "no-program": {
    code: "FAILED_PRECONDITION",
    pattern: /exec: .*: not found|executable file not found/,
    text: (location) =>
      location.startsWith("sftp:")
        ? 'restic or ssh is not installed: run "apt install restic openssh-client"'
        : 'restic is not installed: run "apt install restic"',
  },
  password: {
    code: "INVALID_ARGUMENT",
    pattern: /wrong password|empty password/,
    text: (location) =>
      `the password does not open the repository ${location}: give the one that it was made with`,
  },
  "host-key": {
    code: "FAILED_PRECONDITION",
    pattern: /Host key verification failed/,
    text: (location) =>
      `the server of the repository ${location} does not have the given host key: compare it with /etc/ssh/ssh_host_*_key.pub on the server`,
  },
  locked: {
    code: "UNAVAILABLE",
    pattern: /repository is already locked/,
    text: (location) =>
      `the repository ${location} is locked by another restic: try again later; the lock of a dead host ends after 30 minutes`,
  },
  full: {
    code: "RESOURCE_EXHAUSTED",
    pattern: /no space left on device|quota exceeded/i,
    text: (location) => `the disk of this node or of the repository ${location} is full: make room`,
  },
  denied: {
    code: "FAILED_PRECONDITION",
    pattern:
      /permission denied|access ?denied|access key id|signature we calculated|SignatureDoesNotMatch|InvalidAccessKeyId|read-only file system|Load key/i,
    text: (location) =>
      `access to the repository ${location} is denied: check its keys and their rights`,
  },
  unreachable: {
    code: "UNAVAILABLE",
    pattern:
      /dial tcp|connection (refused|reset|timed out|lost|closed)|no route to host|network is unreachable|no such host|resolve hostname|i\/o timeout|x509:|tls:|HTTP response to HTTPS|unable to start the sftp session/i,
    text: (location) =>
      `the repository ${location} cannot be reached: check its address, its server and the network`,
  },
  missing: {
    code: "NOT_FOUND",
    pattern:
      /(repository|bucket) does not exist|unable to open config file.*(no such file|does not exist)/,
    text: (location) =>
      `there is no repository at ${location}: ${location.startsWith("/") ? "the same shared folder must be mounted there on every node" : "check the location"}`,
  },
  "other-repository": {
    code: "FAILED_PRECONDITION",
    text: (location) =>
      `${location} holds another repository than the one that was set: ${location.startsWith("/") ? "mount the same shared folder there on every node, or " : ""}set the repository again`,
  },
  "no-snapshot": {
    code: "NOT_FOUND",
    pattern: /no matching ID found|failed to find snapshot|invalid id/,
    text: (location) =>
      `the repository ${location} does not have this snapshot: list the backups again`,
  },
  damaged: {
    code: "DATA_LOSS",
    pattern:
      /ciphertext verification failed|invalid data returned|not found in (repository|index)|hash (does not match|mismatch)|wrong data returned|is damaged|file is too short|(Load\(<|StreamPack|ReadFull).*(no such file|does not exist|EOF)|Unknown blob|blob <\S+> not found/i,
    text: (location) =>
      `data in the repository ${location} is damaged: use another snapshot, and run "skep swarm repository repair"`,
  },
  incomplete: {
    code: "ABORTED",
    text: () => "some files could not be read, so the backup does not count: try again",
  },
  "not-removed": {
    code: "FAILED_PRECONDITION",
    text: () => "the repository does not let backups be deleted: check the rights of its keys",
  },
  unknown: {
    code: "INTERNAL",
    text: (location) => `restic failed with the repository ${location}`,
  },
};

const quoteLengthMax = 300;
const retryPattern = /returned error, retrying after \S+ (.*)/;

/** Builds the error for a failed restic run. `fallback` is the reason to use if no stderr line is recognized. */
export function explainExit(
  location: string,
  exit: Exit,
  fallback: Reason = "unknown",
): ClusterError {
  const lines = exit.errors.split("\n").filter((line) => line.trim() !== "");
  for (const [reason, { pattern }] of Object.entries(kinds)) {
    const line = lines.findLast((candidate) => pattern?.test(withoutPaths(candidate, location)));
    if (line !== undefined) return resticError(reason as Reason, location, line);
  }
  // restic 0.18 retries on any server error, and only reports "cancelled" when stopped. The real cause is in its last
  // retry message.
  const lastRetryError = lines.map((line) => retryPattern.exec(line)?.[1]).findLast(Boolean);
  if (lastRetryError && fallback === "unreachable")
    return resticError("unknown", location, lastRetryError);
  const stderrLine = lines.find((line) => line.includes("Fatal:")) ?? lines[0];
  const exitText =
    exit.code === null
      ? "it was killed, most likely because the node is out of memory"
      : `exit code ${exit.code}`;
  const quote = fallback === "unknown" ? (stderrLine ?? exitText) : "";
  return resticError(fallback, location, quote);
}

/** Whether a stderr line shows restic retrying a request that has failed permanently. */
export function isRetryingPermanentError(location: string, line: string): boolean {
  return (
    retryPattern.test(line) &&
    failedFor(explainExit(location, { code: 1, errors: line }), "denied", "missing")
  );
}

/** Builds a user-friendly error, quoting restic's own message where that adds information. */
export function resticError(reason: Reason, location: string, stderrLine = ""): ClusterError {
  const { code, text } = kinds[reason];
  const omitsQuote =
    ["no-program", "password", "host-key"].includes(reason) ||
    (reason === "missing" && !stderrLine.includes("bucket does not exist")) ||
    stderrLine === "";
  const quote = (retryPattern.exec(stderrLine)?.[1] ?? stderrLine)
    .replaceAll(/\p{Cc}/gu, " ")
    .replace(/^Fatal: /, "")
    .trim();
  const message = `${text(location)}${omitsQuote ? "" : ` (${quote.slice(0, quoteLengthMax)})`}`;
  return new ClusterError(code, message, { details: { restic: reason } });
}

/** Whether restic has failed for one of these reasons. */
export function failedFor(error: unknown, ...reasons: Reason[]): error is ClusterError {
  return isClusterError(error) && reasons.some((reason) => reason === error.details["restic"]);
}

/** Whether restic could not open the repository, which says nothing about its backups. */
export function isUnavailable(error: unknown): error is ClusterError {
  return failedFor(
    error,
    "unreachable",
    "missing",
    "other-repository",
    "password",
    "host-key",
    "denied",
  );
}

// Strips user-controlled paths before matching, so that a file named "wrong password.txt" is not mistaken for an error.
function withoutPaths(line: string, location: string): string {
  const path = location.replace(/^[^/]*(\/\/[^/]*)?/, ""); // without the scheme and host
  // Leave very short paths alone: removing "/o" would break "i/o timeout".
  const rest = path.length > "/o".length ? line.replaceAll(path, "") : line;
  // A volume's files are below "_data/". Such a path ends at ": ", at a quote, or with the line.
  return rest.replaceAll(/_data\/.*?(?=: |"|$)/g, "");
}
