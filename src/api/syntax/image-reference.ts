const lengthMax = 255;
/** The longest accepted reference: registry, name, tag and digest together. */
export const referenceLengthMax = 1_000;
const hostPart =
  /^([a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?)(\.[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?)*(:\d+)?$/;
const pathPart = /^[a-z0-9]+((\.|_|__|-+)[a-z0-9]+)*$/;
const tagPart = /^\w[\w.-]{0,127}$/;
const digestPart = /^sha256:[0-9a-f]{64}$/;

/**
 * Why a text is not `[registry/]name[:tag][@sha256:…]` by the grammar of the OCI distribution specification, or
 * undefined if it is.
 */
export function referenceFault(reference: string): string | undefined {
  // Checked first, because the time of the regular expressions below grows with the square of the length.
  if (reference.length > referenceLengthMax)
    return `a name of ${reference.length} characters is too long`;
  const [named = "", digest, ...more] = reference.split("@");
  if (more.length > 0 || (digest !== undefined && !digestPart.test(digest)))
    return "after '@' comes sha256: and 64 hexadecimal digits";
  const slashAt = named.indexOf("/");
  const first = named.slice(0, Math.max(0, slashAt));
  // The first component is a registry if it looks like a host, else a part of the name.
  const hasHost = slashAt > 0 && (/[.:]/.test(first) || first === "localhost");
  if (hasHost && !hostPart.test(first)) return `"${first}" is not a registry's host[:port]`;
  const [path = "", tag, ...tags] = (hasHost ? named.slice(slashAt + 1) : named).split(":");
  if (tags.length > 0 || (tag !== undefined && !tagPart.test(tag)))
    return "a tag has up to 128 letters, digits, '_', '.' and '-'";
  if (!path.split("/").every((part) => pathPart.test(part)))
    return "a name has lower-case letters, digits, and single '.', '_', '-'";
  return path.length > lengthMax ? "the name is too long" : undefined;
}

/** An image reference without the defaults, which are Docker Hub and the tag "latest". */
export function shortReference(text: string): string {
  return text.replace(/^((index\.)?docker\.io\/)?(library\/)?/, "").replace(/:latest(?=@|$)/, "");
}

/** Whether two references differ at most in naming the defaults, which are Docker Hub and the tag "latest". */
export function isSameReference(a: string, b: string): boolean {
  return shortReference(a) === shortReference(b);
}

/** Adds ":latest" to a reference without tag and digest. */
export function withDefaultTag(reference: string): string {
  const last = reference.slice(reference.lastIndexOf("/") + 1);
  return last.includes(":") || reference.includes("@") ? reference : `${reference}:latest`;
}
