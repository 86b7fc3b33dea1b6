import { posix } from "node:path";

// A storage path names the data that a mount writes: "/srv/db" for a bind mount, "db" for a volume, and "db/main" for a
// subpath of it.

/** Stands for the number of any slot in the name of a volume. */
export const anySlot = "{{.Task.Slot}}";

/** People mount these without `ro`, although no program keeps its data there. */
const systemPath = /^\/((dev|proc|sys|run|var\/run)(\/|$)|etc\/(localtime|timezone)$|$)|\.sock$/;

/** The storage path of a writable mount; undefined if it has no data that another service could mount. */
export function storagePathOf(type: string, source: string, subpath = ""): string | undefined {
  if (source === "" || !["bind", "volume"].includes(type.toLowerCase())) return undefined;
  const path = posix.join(source, subpath, ".");
  return systemPath.test(path) ? undefined : path;
}

/** Whether the path is one of the others, contains one, or lies in one. */
export function overlapsAny(path: string, others: readonly string[]): boolean {
  const parts = path.split("/");
  return others.some((other) =>
    other.split("/", parts.length).every((part, at) => isSamePart(part, parts[at] ?? "")),
  );
}

/** For messages: "volume db" or "folder /srv/db". */
export function describeStorage(path: string): string {
  return `${path.startsWith("/") ? "folder" : "volume"} ${path}`;
}

function isSamePart(a: string, b: string): boolean {
  return a === b || isOfSomeSlot(a, b) || isOfSomeSlot(b, a);
}

function isOfSomeSlot(name: string, pattern: string): boolean {
  const at = pattern.indexOf(anySlot);
  const slot = at < 0 ? undefined : /^\d+/.exec(name.slice(at))?.[0];
  return slot !== undefined && pattern.replaceAll(anySlot, slot) === name;
}

export function isNamedLikeSqlite(path: string): boolean {
  return /\.(sqlite3?|s?3?db|db3)$/i.test(path);
}
