import { cleanPem, decodeText } from "../../../base/decode-text.ts";
import { invalidArgument } from "../../../base/errors.ts";

/** The location and credentials of a repository. The proto message RepositoryAccess documents each field. */
export interface ResticAccess {
  readonly location: string;
  readonly repositoryId: string;
  readonly password: Uint8Array;
  readonly keyId: string;
  readonly s3AccessKey: Uint8Array;
  readonly s3SecretKey: Uint8Array;
  readonly s3Region: string;
  readonly s3Ca: Uint8Array;
  readonly sftpKey: Uint8Array;
  readonly sftpHostKeys: readonly string[];
  readonly host: string;
  readonly earlierHosts: readonly string[];
}

/** The kind of a repository, and for SFTP its server. */
export type Location =
  | { readonly kind: "folder" | "s3" }
  | { readonly kind: "sftp"; readonly user: string; readonly host: string; readonly port: number };

const lengthMax = 1024;
const sftpUser = String.raw`(?<user>\w[\w.@-]*)@`;
const hostPattern = String.raw`(?<host>\w[\w.-]*|\[[\da-fA-F:]+\])`;
/** `sftp://USER@HOST[:PORT]/PATH` and `sftp:USER@HOST:PATH`. */
const sftpPatterns = [
  new RegExp(String.raw`^sftp://${sftpUser}${hostPattern}(?::(?<port>\d{1,5}))?/[^?#]+$`),
  /^sftp:(?<user>\w[\w.-]*)@(?<host>\w[\w.-]*):[^~].*$/,
];
/** `s3:[https://]HOST[:PORT]/BUCKET[/PREFIX]`. */
const s3Pattern = new RegExp(
  String.raw`^s3:(?:https?://|//)?${hostPattern}(?::(?<port>\d{1,5}))?/[\w][\w.-]{2,}(?:/[^?#]*)?$`,
);
const hostKeyPattern = /(?:^|\s)((?:ssh|ecdsa)-[\w@.-]+)\s+(AAAA[A-Za-z\d+/]+=*)(?:\s|$)/;

/** Parses a location in restic's syntax. Throws INVALID_ARGUMENT. */
export function parseLocation(text: string): Location {
  // Check for "user:password@" first, so that no error message echoes the password.
  if (/\/\/[^/]*:[^/]*@/.test(text)) {
    throw invalidArgument(
      "the repository's location must not contain a password: put keys into secrets",
    );
  }
  if (text.length > lengthMax || /\p{Cc}/u.test(text)) {
    throw invalidArgument(
      `the repository's location must be one line of at most ${lengthMax} characters`,
    );
  }
  if (/^\/+[^/]/.test(text)) return { kind: "folder" }; // any absolute path but the root
  const isS3 = text.startsWith("s3:");
  const found = (isS3 ? [s3Pattern] : sftpPatterns)
    .map((pattern) => pattern.exec(text))
    .find(Boolean)?.groups;
  const port = Number(found?.["port"] ?? 22);
  if (found === undefined || port < 1 || port > 65535) {
    throw invalidArgument(
      `"${text}" is not the location of a repository: write s3:https://HOST/BUCKET[/PREFIX], sftp:USER@HOST:PATH, sftp://USER@HOST:PORT//PATH or the absolute path of a folder`,
    );
  }
  if (isS3) return { kind: "s3" };
  const host = (found["host"] ?? "").replaceAll(/[[\]]/g, "");
  return { kind: "sftp", user: found["user"] ?? "", host, port };
}

/** Whether the backend may bill per request, in which case periodic work must minimize requests (decision 0053). */
export function chargesForRequests({ location }: Pick<ResticAccess, "location">): boolean {
  return location.startsWith("s3:");
}

/** Extracts "TYPE BASE64" from each line of ssh-keyscan output, known_hosts or a .pub file. Throws INVALID_ARGUMENT. */
export function parseHostKeys(text: string): string[] {
  const lines = text.split(/[\r\n]+/).map((line) => line.trim());
  return lines
    .filter((line) => line !== "" && !line.startsWith("#"))
    .map((line) => {
      // "@revoked" and "@cert-authority" lines are not plain host keys, so they are rejected.
      const [, type, key] = (line.startsWith("@") ? null : hostKeyPattern.exec(line)) ?? [];
      if (key !== undefined) return `${type} ${key}`;
      throw invalidArgument(
        'the SFTP host key must be a public key such as "ssh-ed25519 AAAA…": take it from /etc/ssh/ssh_host_ed25519_key.pub on the server',
      );
    });
}

/** Decodes a user-supplied key file and trims its whitespace. Throws INVALID_ARGUMENT. */
export function keyText(bytes: Uint8Array, description: string): string {
  return cleanPem(decodeText(bytes, description)).trim();
}
