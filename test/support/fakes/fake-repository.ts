import { noRepositoryError } from "../../../src/platform/backups/manager/repository/no-repository.ts";
import type { SwarmRepository } from "../../../src/rest/backend/swarm-repository.ts";

const refuse = (): Promise<never> => Promise.reject(noRepositoryError());

/** A swarm that has no repository, and finds none. */
export const withoutRepository: SwarmRepository = {
  ...{ get: refuse, set: refuse, backUp: refuse, savedSwarms: refuse, restore: refuse },
  volumeBackups: refuse,
  forgetBackups: refuse,
  check: refuse,
  openBackup: refuse,
  unset: async () => {},
  warnings: () => [],
};
