/** The address of a page, as in `href("services", id)`. */
export function href(...parts: readonly string[]): string {
  return `#/${parts.map(encodeURIComponent).join("/")}`;
}

export function navigate(...parts: readonly string[]): void {
  location.hash = href(...parts);
}

/** The parts of the current address, as they were passed to `href`. */
export function currentPath(): string[] {
  const parts = location.hash.split("/").slice(1).filter(Boolean);
  try {
    return parts.map(decodeURIComponent);
  } catch {
    return parts;
  }
}
