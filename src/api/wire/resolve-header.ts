/** Skep's clients pin tags themselves. With this header they ask the daemon to resolve one, as it does for all others. */
export const resolveHeader = "x-skep-resolve-image";
