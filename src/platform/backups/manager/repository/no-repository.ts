import { type ClusterError, failedPrecondition } from "../../../../base/errors.ts";

/** The error message for requests that need a backup repository when none is set. */
export const noRepositoryText =
  'the swarm has no repository for backups: set one with "skep swarm repository set"';

export function noRepositoryError(): ClusterError {
  return failedPrecondition(noRepositoryText);
}
