// esbuild leaves comments and regular expressions as they are. One wide character makes V8 keep the whole source with
// two bytes for each.
export function inAscii(source) {
  return source.replace(/[^\0-\x7f]/g, (wide) => `\\u${wide.charCodeAt(0).toString(16).padStart(4, "0")}`);
}
