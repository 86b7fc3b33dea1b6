/**
 * What stays the same when an image gets another version, registry or stack: "postgres" for "library/postgres:17", and
 * "web" for the image "shop-web" that a deploy of the stack "shop" has built.
 */
export function programOf(image: string, stack: string): string {
  const [name = ""] = (image.split("@")[0]?.split("/").at(-1) ?? "").split(":");
  const prefix = `${stack.toLowerCase()}-`;
  return name.startsWith(prefix) ? name.slice(prefix.length) : name;
}
