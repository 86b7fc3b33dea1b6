import { cleanPem, decodeText } from "../decode-text.ts";
import { invalidArgument } from "../errors.ts";

/** What restic needs to use a repository. The message RepositoryAccess has these fields, and describes them. */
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
const sftpHost = String.raw`(?<host>\w[\w.-]*|\[[\da-fA-F:]+\])`;
const sftpForms = [
  new RegExp(String.raw`^sftp://${sftpUser}${sftpHost}(?::(?<port>\d{1,5}))?/[^?#]+$`),
  /^sftp:(?<user>\w[\w.-]*)@(?<host>\w[\w.-]*):[^~].*$/,
];
const s3Form = new RegExp(
  String.raw`^s3:(?:https?://|//)?${sftpHost}(?::(?<port>\d{1,5}))?/[\w][\w.-]{2,}(?:/[^?#]*)?$`,
);
const hostKeyForm = /(?:^|\s)((?:ssh|ecdsa)-[\w@.-]+)\s+(AAAA[A-Za-z\d+/]+=*)(?:\s|$)/;

/** Pure: parses a location in restic's syntax. Throws INVALID_ARGUMENT. */
export function parseLocation(text: string): Location {
  // A location with "user:password@" is not repeated in the error.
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
  if (/^\/+[^/]/.test(text)) return { kind: "folder" };
  const isS3 = text.startsWith("s3:");
  const found = (isS3 ? [s3Form] : sftpForms).map((form) => form.exec(text)).find(Boolean)?.groups;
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

/** Pure: whether requests to the repository may cost money, so that routine work must make few (decision 0053). */
export function chargesForRequests({ location }: Pick<ResticAccess, "location">): boolean {
  return location.startsWith("s3:");
}

/** Pure: the "TYPE BASE64" of each line of ssh-keyscan, of known_hosts or of a .pub file. Throws INVALID_ARGUMENT. */
export function parseHostKeys(text: string): string[] {
  const lines = text.split(/[\r\n]+/).map((line) => line.trim());
  return lines
    .filter((line) => line !== "" && !line.startsWith("#"))
    .map((line) => {
      // Lines with "@revoked" and "@cert-authority" mean something else than a host's key.
      const [, type, key] = (line.startsWith("@") ? null : hostKeyForm.exec(line)) ?? [];
      if (key !== undefined) return `${type} ${key}`;
      throw invalidArgument(
        'the SFTP host key must be a public key such as "ssh-ed25519 AAAA…": take it from /etc/ssh/ssh_host_ed25519_key.pub on the server',
      );
    });
}

/** Pure: the text of a key as people save it, without the space around it. Throws INVALID_ARGUMENT. */
export function keyText(bytes: Uint8Array, what: string): string {
  return cleanPem(decodeText(bytes, what)).trim();
}
