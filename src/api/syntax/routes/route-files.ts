import { decodeText } from "../../../base/decode-text.ts";
import { type ClusterError, invalidArgument } from "../../../base/errors.ts";

/** The options of a route that name a secret or a config. */
export const fileOptions = { secret: "login", config: "error-page" } as const;
export type RouteFileKind = keyof typeof fileOptions;

/** A response that HAProxy generates itself must fit in one 16 KiB buffer. */
const pageBytesMax = 14 * 1024;
const usersMax = 100;
/** USER:PASSWORD, where the password has no control characters. */
const loginLine = /^[\w.@+-]{1,64}:\P{Cc}{1,256}$/u;
/** A line of an htpasswd file, whose password is an MD5, bcrypt, crypt or SHA hash. */
const hashedLine = /^[^:]*:(\$+(apr1|2[abxy]?|[156y])\$|\{S?SHA\})/;

/** The names of the secrets or configs in the text of a route. */
export function filesInRoute(text: string, kind: RouteFileKind): string[] {
  return text.match(namePattern(kind)) ?? [];
}

/** Renames the secrets or configs in the text of a route. */
export function withFileNames(
  text: string,
  kind: RouteFileKind,
  rename: (name: string) => string,
): string {
  return text.replace(namePattern(kind), rename);
}

/** The lines "USER:PASSWORD" of a login's secret. Throws INVALID_ARGUMENT, and never shows the content. */
export function readLogins(data: Uint8Array, subject: string): string[] {
  const lines = decodeText(data, subject)
    .split("\n")
    .flatMap((raw, index) => {
      const line = raw.trim();
      if (line === "" || line.startsWith("#")) return [];
      const place = `${subject}, line ${index + 1}`;
      if (hashedLine.test(line))
        throw invalidContent(place, "a login takes the password itself, not a hash of htpasswd");
      if (loginLine.test(line)) return line;
      throw invalidContent(
        place,
        "a login takes USER:PASSWORD, with a user of letters, digits and _.@+-, and a password of 1 to 256 characters",
      );
    });
  if (lines.length > 0 && lines.length <= usersMax) return lines;
  throw invalidContent(subject, `a login takes 1 to ${usersMax} lines USER:PASSWORD`);
}

/** The HTML of a page that the proxy sends. Throws INVALID_ARGUMENT. */
export function readPage(data: Uint8Array, subject: string): string {
  const page = decodeText(data, subject);
  if (page.trim() === "" || page.includes("\0"))
    throw invalidContent(subject, "a page must be HTML, and not empty");
  if (Buffer.byteLength(page) <= pageBytesMax) return page;
  throw invalidContent(
    subject,
    `a page may have at most ${pageBytesMax / 1024} KiB: link its images and styles from another host`,
  );
}

/** Matches the NAME in ",login=NAME" or ",error-page=NAME". "login=off" names no secret. */
function namePattern(kind: RouteFileKind): RegExp {
  return new RegExp(`(?<=,\\s*${fileOptions[kind]}=)[^,\\s]+`, "g");
}

function invalidContent(subject: string, reason: string): ClusterError {
  return invalidArgument(`${subject}: ${reason}`);
}
