// Docker's API has only a task's error text for what the leader says about a volume. Its beginning marks it for the CLI.

const start = "volume ";

/** The beginning of every note about a volume. */
export function noteOn(volumeId: string): string {
  return `${start}${volumeId}`;
}

/** Whether a task's error is such a note. */
export function isVolumeNote(text: string): boolean {
  return text.startsWith(start);
}

/** Whether a task's error has a note anywhere, or names several volumes. */
export function mentionsVolume(text: string): boolean {
  return new RegExp(`\\b${start.trim()}s? \\S`).test(text);
}

/** Whether a task's note says that its volume is being copied. That takes as long as it must, so no wait times out. */
export function isCopyNote(text: string): boolean {
  return /^volume \S+ is (moving to|being restored on) /.test(text);
}

/** The beginning of every note about the source of a bind mount. */
export function noteOnPath(path: string): string {
  return `the host path ${path}`;
}

export function isPathNote(text: string): boolean {
  return text.startsWith(noteOnPath("/"));
}
