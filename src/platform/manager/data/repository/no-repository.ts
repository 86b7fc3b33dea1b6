import { type ClusterError, failedPrecondition } from "../../../../base/errors.ts";

/** The reason for every request that needs a repository and finds none. */
export const noRepositoryText =
  'the swarm has no repository for backups: set one with "skep swarm repository set"';

/** The error for such a request. */
export function noRepository(): ClusterError {
  return failedPrecondition(noRepositoryText);
}
