/** The beginning of every note about a volume. Older clients know such a note by it. */
export function noteOn(volumeId: string): string {
  return `volume ${volumeId}`;
}

/** The beginning of every note about the source of a bind mount. */
export function noteOnPath(path: string): string {
  return `the host path ${path}`;
}
