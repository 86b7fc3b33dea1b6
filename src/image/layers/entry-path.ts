import { posix } from "node:path";
import { ClusterError } from "../../base/errors.ts";
import { encodePath } from "../../base/tar/file-names.ts";

const depthMax = 255;
const nameBytesMax = 255;
const pathBytesMax = 4095;
const opaqueName = ".wh..wh..opq";
const whiteoutPrefix = ".wh.";

/** The path components of an entry below the layer's root; [] is the root itself. */
export type EntryPath = readonly string[];

/**
 * Splits the name of a tar entry, and resolves "..". Throws DATA_LOSS if the name is too long, or leads out of the
 * root. With `stopsAtRoot`, a ".." at the root is ignored instead.
 */
export function parseEntryPath(name: string, stopsAtRoot = false): EntryPath {
  const parts = posix
    .normalize(stopsAtRoot ? `/${name}` : name)
    .split("/")
    .filter((part) => part !== "" && part !== ".");
  if (parts.includes("..") || name.includes("\0")) {
    throw invalidLayerError(`entry "${name}" leads out of its root`);
  }
  const hasOverlongName = parts.some((part) => encodePath(part).length > nameBytesMax);
  if (parts.length > depthMax || hasOverlongName || encodePath(name).length > pathBytesMax) {
    throw invalidLayerError("an entry's path is too long");
  }
  return parts;
}

/** The meaning of an entry's name in a layer (OCI image specification, whiteouts). */
export type EntryKind =
  | { readonly kind: "plain" }
  /** Hides the content of its folder in all lower layers. */
  | { readonly kind: "opaque" }
  /** Hides `name` in all lower layers. */
  | { readonly kind: "whiteout"; readonly name: string }
  /** Metadata of the AUFS storage driver. */
  | { readonly kind: "ignored" };

/** Classifies an entry by its name. Throws DATA_LOSS for a whiteout of "", "." or "..". */
export function classifyEntry(path: EntryPath): EntryKind {
  const base = path.at(-1) ?? "";
  if (base === opaqueName) return { kind: "opaque" };
  if (base.startsWith(".wh..wh.")) return { kind: "ignored" };
  if (!base.startsWith(whiteoutPrefix)) return { kind: "plain" };
  const name = base.slice(whiteoutPrefix.length);
  if (name === "" || name === "." || name === "..") {
    throw invalidLayerError(`"${path.join("/")}" marks no valid name as removed`);
  }
  return { kind: "whiteout", name };
}

/** The error for a layer with an entry that must not be unpacked. */
export function invalidLayerError(reason: string): ClusterError {
  return new ClusterError("DATA_LOSS", `the layer is refused: ${reason}`);
}
