import { invalid } from "../common-checks.ts";

const lengthMax = 255;
/** The longest accepted reference: registry, name, tag and digest together. */
const referenceLengthMax = 1_000;
const hostPart =
  /^([a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?)(\.[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?)*(:\d+)?$/;
const pathPart = /^[a-z0-9]+((\.|_|__|-+)[a-z0-9]+)*$/;
const tagPart = /^\w[\w.-]{0,127}$/;
const digestPart = /^sha256:[0-9a-f]{64}$/;

/**
 * Validates `[registry/]name[:tag][@sha256:…]` by the grammar of the OCI distribution specification. Throws
 * INVALID_ARGUMENT.
 */
export function checkImageReference(field: string, reference: string): void {
  if (reference === "") throw invalid(field, "name an image, such as nginx:1.27");
  // Checked first, because the time of the regular expressions below grows with the square of the length.
  if (reference.length > referenceLengthMax) {
    throw invalid(field, `a name of ${reference.length} characters is too long`);
  }
  const refuse = (why: string) => invalid(`${field} "${reference}"`, why);
  const [named = "", digest, ...more] = reference.split("@");
  if (more.length > 0 || (digest !== undefined && !digestPart.test(digest))) {
    throw refuse("after '@' comes sha256: and 64 hexadecimal digits");
  }
  const slashAt = named.indexOf("/");
  const first = named.slice(0, Math.max(0, slashAt));
  // The first component is a registry if it looks like a host, else a part of the name.
  const hasHost = slashAt > 0 && (/[.:]/.test(first) || first === "localhost");
  if (hasHost && !hostPart.test(first)) {
    throw refuse(`"${first}" is not a registry's host[:port]`);
  }
  const [path = "", tag, ...tags] = (hasHost ? named.slice(slashAt + 1) : named).split(":");
  if (tags.length > 0 || (tag !== undefined && !tagPart.test(tag))) {
    throw refuse("a tag has up to 128 letters, digits, '_', '.' and '-'");
  }
  if (!path.split("/").every((part) => pathPart.test(part))) {
    throw refuse("a name has lower-case letters, digits, and single '.', '_', '-'");
  }
  if (path.length > lengthMax) throw refuse("the name is too long");
  if (!hasHost && tag === undefined && digest === undefined && /^[0-9a-f]{64}$/.test(path)) {
    throw refuse("an image id cannot be pulled by other nodes: give its name");
  }
}
