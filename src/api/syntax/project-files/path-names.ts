import { createHash } from "node:crypto";

// The parts of the names of a path's volume and secret. A deploy and an adoption must agree on them.

const wordsMax = 100;

/** Pure: "data-db" for ./data/db. */
export function wordsOfPath(shown: string): string {
  return (
    shown
      .slice(-wordsMax)
      .replace(/[^\w.]+/g, "-")
      .replace(/^[._-]+|[._-]+$/g, "") || "project"
  );
}

/** Pure: tells paths with the same words apart. */
export function suffixOfPath(shown: string): string {
  return createHash("sha256").update(shown).digest("hex").slice(0, 6);
}

/** Pure: the name of the secret with the ignored files that the builds of a stack read. */
export function buildFilesName(stack: string): string {
  return `${stack}_${"skep-build-files".slice(0, 63 - stack.length).replace(/-$/, "")}`;
}
