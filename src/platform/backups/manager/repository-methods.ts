import { ClusterError, failedPrecondition } from "../../../base/errors.ts";
import type { RepositoryStatus } from "../../../gen/skep/RepositoryStatus.ts";
import { required } from "../../../manager/common/resolve.ts";
import type { ControlDeps, ControlMethods } from "../../../manager/control/methods.ts";
import { toTimestamp } from "../../../model/time.ts";
import { recordImages } from "../../images/manager/saved/record-images.ts";
import { withoutBackoff, withoutLast } from "./checks/compare.ts";
import { repositoryStatusOf, writeBackups, writeStatus } from "./checks/health-job.ts";
import { noRepositoryError } from "./repository/no-repository.ts";

/**
 * Control methods for the backup repository. They only write to the store; the caller and the leader's loop run restic.
 */
export function repositoryMethods({
  store,
  clock,
}: ControlDeps): Pick<
  ControlMethods,
  "setRepository" | "requestClusterBackup" | "requestRepositoryCheck"
> {
  return {
    async setRepository({ repository: requested, secretIds }) {
      await store.update((tx) => {
        const { repository: current, ...cluster } = required(tx.cluster() ?? null, "the cluster");
        if (requested === null) {
          // Unset the repository, and drop the fields of the volumes' backup state that describe its contents.
          if (current) tx.update("cluster", cluster);
          writeBackups(tx, ({ missing: _missing, expiry: _expiry, ...rest }) => rest);
          return;
        }
        if (secretIds.some((id) => tx.get("secret", id) === undefined)) {
          throw new ClusterError(
            "ABORTED",
            "a secret of the repository was removed meanwhile: try again",
          );
        }
        // Preserve the request counters, because a caller may still be waiting for its backup.
        const answeredRequests = current?.status?.answeredRequests ?? 0;
        const isSameRepository = current?.id === requested.id;
        const status = isSameRepository ? current.status : newStatus(answeredRequests, clock.now());
        const repository = { ...requested, status, requests: current?.requests ?? 0 };
        tx.update("cluster", { ...cluster, repository });
        // If the repository changed, the leader's next scan discovers which backups the new one has.
        writeBackups(tx, (backups) =>
          withoutBackoff(isSameRepository ? backups : withoutLast(backups)),
        );
      });
      return {};
    },
    async requestRepositoryCheck({ repairs, forgets }) {
      await store.update((tx) => {
        if (!tx.cluster()?.repository) throw noRepositoryError();
        const runningCheck = repositoryStatusOf(tx)?.checkOrder;
        if (!runningCheck) writeStatus(tx, { checkOrder: { repairs, forgets } });
        else if (runningCheck.repairs !== repairs || runningCheck.forgets !== forgets) {
          throw failedPrecondition(
            'another check or repair is running: try again when "skep swarm repository show" no longer shows it',
          );
        }
      });
      return {};
    },
    async requestClusterBackup() {
      await store.update((tx) => {
        const cluster = tx.cluster();
        if (!cluster?.repository) throw noRepositoryError();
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
  const now = toTimestamp(nowMs);
  return { ...none, prunedAt: now, defaultScheduleAt: now, answeredRequests };
}
