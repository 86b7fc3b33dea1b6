/** The prefix of every task status note about a volume. */
export function volumeNotePrefix(volumeId: string): string {
  return `volume ${volumeId}`;
}

/** The prefix of every task status note about the source of a bind mount. */
export function hostPathNotePrefix(path: string): string {
  return `the host path ${path}`;
}
