import { ClusterError } from "../../base/errors.ts";
import type { RepositoryStatus } from "../../gen/skep/RepositoryStatus.ts";
import { requireFeature } from "../../model/features/availability.ts";
import { toTimestamp } from "../../model/time.ts";
import { required } from "../common/resolve.ts";
import { recordImages } from "../images/saved/record-images.ts";
import { noRepository } from "../repository/no-repository.ts";
import type { ControlDeps, ControlMethods } from "./methods.ts";

/** Control methods for the repository. They only write the store: the caller and the leader's loop run restic. */
export function repositoryMethods({
  store,
  clock,
}: ControlDeps): Pick<ControlMethods, "setRepository" | "requestClusterBackup"> {
  return {
    async setRepository({ repository: wanted, secretIds }) {
      await store.update((tx) => {
        const { repository: present, ...cluster } = required(tx.cluster() ?? null, "the cluster");
        if (wanted === null) {
          if (present) tx.update("cluster", cluster);
          return;
        }
        requireFeature(tx, "backups", "the repository");
        if (secretIds.some((id) => tx.get("secret", id) === undefined)) {
          throw new ClusterError(
            "ABORTED",
            "a secret of the repository was removed meanwhile: try again",
          );
        }
        // The counters go on, because a request may be waiting for its answer.
        const answeredRequests = present?.status?.answeredRequests ?? 0;
        const status =
          present?.id === wanted.id ? present.status : newStatus(answeredRequests, clock.now());
        const repository = { ...wanted, status, requests: present?.requests ?? 0 };
        tx.update("cluster", { ...cluster, repository });
      });
      return {};
    },
    async requestClusterBackup() {
      await store.update((tx) => {
        const cluster = tx.cluster();
        if (!cluster?.repository) throw noRepository();
        const repository = { ...cluster.repository, requests: cluster.repository.requests + 1 };
        tx.update("cluster", { ...cluster, repository });
        recordImages(tx, clock.now());
      });
      return {};
    },
  };
}

function newStatus(answeredRequests: number, nowMs: number): RepositoryStatus {
  const none = { backupAt: null, snapshotId: "", digest: "", backupError: "", pruneError: "" };
  return { ...none, prunedAt: toTimestamp(nowMs), answeredRequests };
}
