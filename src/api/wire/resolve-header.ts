/**
 * Skep's clients pin tags themselves. With "true" they ask the daemon to resolve one, as it does for all others. With
 * "false" it resolves only a tag that it has pinned itself, which would otherwise never move.
 */
export const resolveHeader = "x-skep-resolve-image";
