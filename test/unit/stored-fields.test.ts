import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { schema } from "../../src/gen/schema.ts";
import { type Feature, versionHas } from "../../src/model/features/features.ts";
import { releases } from "../support/released/released-build.ts";
import { type StoredFields, storedFieldsOf } from "../support/released/stored-fields.ts";
import { releasedFolder } from "../support/testdata.ts";

/**
 * An older manager drops the fields that it does not know, and may lead without them. So either a feature keeps such
 * managers out once the field is in use, or its loss must cost no data.
 */
type Rule = { readonly feature: Feature } | { readonly ifLost: string };

/** The fields and enum values that were added after 0.5.0. The rule of a field covers the new messages below it. */
const rules: Record<string, Rule> = {
  "AgreedTime.forwardStep": { ifLost: "a step of all clocks is accepted at once, as with 0.7.0" },
  "StoreEntry.clockReset": { feature: "clock-reset" },
  "Volume.outage": { feature: "automatic-restores" },
  "VolumeHome.lease": { feature: "automatic-restores" },
  "VolumeTransfer.automatic": { feature: "automatic-restores" },
  "ReplacedCopy.automatic": { ifLost: "the restore counts as one that a user has requested" },
  "VolumeBackups.restorePoint": { ifLost: "an automatic restore needs the next backup" },
  "VolumeBackups.abandoned": { ifLost: "a late backup counts as the newest, as with 0.7.0" },
  "BackupResult.capturedAfterMs": { ifLost: "an automatic restore needs the next backup" },
  "BackupReport.pauseMs": { ifLost: "the backup is retried with a whole pause, as with 0.7.0" },
  "VolumeBackups.pausedMs": { ifLost: "the backup is retried with a whole pause, as with 0.7.0" },
  "Cluster.frequentElections": { ifLost: "the problem is shown again after further elections" },
  "Cluster.problemTimes": { ifLost: "the problems count as new" },
  "Cluster.silences": { ifLost: "the silenced problems send alerts" },
  "Cluster.removedServices": {
    ifLost: "a service that returns is not compared with the removed one, as with 0.5.0",
  },
  "ContainerSpec.followsTag": { ifLost: "a forced update keeps the image, as with 0.5.0" },
  "ContainerSpec.shownImage": { ifLost: "clients read the image with its digest" },
  "ContainerStatus.conflicts": { ifLost: "deploys name these files again after the next start" },
  "InputFile.lineOwners": { ifLost: "all lines of the file have one source, as with 0.7.0" },
  "InputFile.omittedNames": { ifLost: "`skep env` takes these variables as unset, as with 0.6.0" },
  "Kept.superseded": { ifLost: "it is inferred again from the tasks that run" },
  "KeptVolume.isRetry": { ifLost: "an earlier copy stays in the new mount, as with 0.5.0" },
  "KeptVolume.isSource": { ifLost: "only the path's own service makes the copy, as with 0.5.0" },
  "NodeDescription.ejections": { ifLost: "the node reports them to the next leader" },
  "NodeDescription.dataPaths": { ifLost: "the node reports it to the next leader" },
  "NodeDescription.detours": { ifLost: "the node reports it to the next leader" },
  "NodeStatus.hostAnswers": { ifLost: "the host counts as dead, and its volumes wait for it" },
  "NodeStatus.returnedAtMs": { ifLost: "reports about the node's paths count a little earlier" },
  "CopyStorage.location": { ifLost: "the node reports it to the next leader" },
  "MadeFolder.location": { ifLost: "the node reports it while a service mounts the path" },
  "MadeFolder.hasFilesElsewhere": { ifLost: "any node with files may replace an excluded home" },
  "Service.legacyMounts": { ifLost: "mounts without a recorded home are placed as in 0.6.0" },
  "PathAnswer.hasOnlyHiddenFiles": { ifLost: "the node reports it to the next leader" },
  "PathAnswer.location": { ifLost: "the node reports it to the next leader" },
  "PathAnswer.isEmpty": { ifLost: "the node reports it to the next leader" },
  "Webhook.unconfirmed": { ifLost: "an incident whose delivery has failed may stay open" },
  "Problem.causeId": { ifLost: "a cause and its consequences may end in separate messages" },
  "Problem.stage": { ifLost: "the alert is repeated" },
  "Problem.isIncomplete": { ifLost: "it is computed with each list of problems" },
  "Problem.sources": { ifLost: "the problem counts as over while such a node is down" },
  "Problem.isOutage": { ifLost: "the alert about an outage is repeated" },
  "RepositoryStatus.unreadableSnapshots": { ifLost: "the next listing counts them again" },
  "Service.stopRecord": { ifLost: "a problem does not say who has stopped the service" },
  "Silence.levelMax": { ifLost: "the silence also covers a problem that gets worse" },
  "Problem.site": { ifLost: "it is computed with each list of problems" },
  "Problem.severity": { ifLost: "the message about the problem's end lacks it" },
  "Problem.silencedUntilMs": { ifLost: "it follows from the silences again" },
  "Problem.sinceMs": { ifLost: "the message about the problem's end lacks it" },
  "ProxyStatus.routes": { ifLost: "the node reports it to the next leader" },
  "ProxyStatus.takesPassed": { ifLost: "no proxy passes requests to the node, as with 0.5.0" },
  "ReleaseInputs.earlier": { ifLost: "all services have the last deploy's inputs, as with 0.6.0" },
  "ReleaseInputs.builds": { ifLost: "a changed build secret needs --no-cache, as with 0.6.0" },
  "VolumeTransfer.allowsMetadataLoss": { ifLost: "the restore may have to be requested again" },
  "ReleaseStep.staysStopped": { ifLost: "the release starts the service" },
  "ReleaseInputs.imports": { feature: "env-files" },
  "ReleaseInputs.nextImports": { feature: "env-files" },
  "ReleaseInputs.preview": { ifLost: "the preview is deployed like any stack, as with 0.5.0" },
  "SiteCertificate.defect": { ifLost: "a faulty renewal is no problem, as with 0.6.0" },
  "StackVariables.imports": { feature: "env-files" },
  "ReleaseStep.isNotBack": { ifLost: "a rollback without a number goes one release further back" },
  "ReleaseStep.keepsImage": { ifLost: "the failed deploy does not name the database" },
  "ReleaseStep.ranOtherSpec": { ifLost: "a diff says that the job has failed" },
  "Service.revisionHistory": {
    ifLost: "the history starts again from the current and previous spec",
  },
  "TaskSpec.database": { ifLost: "the service is classified as by 0.7.0" },
  "Service.specHistory": { ifLost: "the previous spec counts as stable, as with 0.6.0" },
  "ReleaseStep.keepsTasks": { ifLost: "a diff does not say so, as with 0.5.0" },
  "Service.failingRoutes": { ifLost: "the problem is shown again after further errors" },
  "Task.earlierRestarts": { ifLost: "a node without a leader may restart the task more often" },
  "Task.forwarding": { ifLost: "absent nodes lose their requests to the task, as with 0.5.0" },
  "Node.restartedAtMs": { ifLost: "tasks stay where a cold start has put them, as with 0.6.0" },
  "NodeDescription.movedFrom": { ifLost: "the node reports it to the next leader" },
  "NodeDescription.bootId": { ifLost: "the node reports it to the next leader" },
  "NodeDescription.unwrittenVolumes": { ifLost: "the node reports it to the next leader" },
  "ReplacedCopy.failoverKind": { ifLost: "the copy counts as any other stale copy, as with 0.7.0" },
  "ReplacedCopy.backupAt": { ifLost: "the copy counts as any other stale copy, as with 0.7.0" },
  "VolumeTransfer.isFailover": { ifLost: "the replaced copy counts as any other, as with 0.7.0" },
  "TransferFailure.isDataLoss": { ifLost: "the move is retried sooner, as with 0.7.0" },
  "TransferReport.isDataLoss": { ifLost: "the move is retried sooner, as with 0.7.0" },
  "Cluster.failedTransfers": { ifLost: "the client reports a missing volume, as with 0.7.0" },
  "ReplacedCopy.writtenAt": { ifLost: "the node reports it to the next leader" },
  "TransferKind.TRANSFER_CLONE": { ifLost: "the transfer fails, and no volume changes" },
  "VolumeTransfer.source": { ifLost: "the transfer fails, and no volume changes" },
  "VolumeTransfer.diskBytes": { ifLost: "another restore may choose a node that has no room" },
  "VolumeTransfer.backupAt": { ifLost: "the replaced copy counts as any other, as with 0.7.0" },
  "VolumeCopy.writtenAt": { ifLost: "the node reports it to the next leader" },
  "VolumeCopy.hasWrites": { ifLost: "the node reports it to the next leader" },
  "Task.hasDiverged": { ifLost: "its volumes end with its place in the history, as with 0.5.0" },
  "VolumeUser.isDatabase": { ifLost: "it is recorded again, unless the service was removed" },
  "VolumeUser.isReadOnly": { ifLost: "a removed service counts as a writer, as with 0.6.0" },
  "Task.origin": { ifLost: "the task stays where a failover has put it, as with 0.6.0" },
  "Task.outages": { ifLost: "the failure counts as an attempt, as with 0.6.0" },
  "Unreachable.isHealthy": { ifLost: "the node reports it to the next leader" },
  "Task.unreachable": { ifLost: "the task is stopped when its node returns, as with 0.5.0" },
  "TaskStatus.localRestarts": { ifLost: "these restarts do not count as attempts" },
};

describe("the stored fields", () => {
  const stored = storedFieldsOf(schema);

  for (const version of ["0.5.0", "0.6.0", "0.7.0"] as const) {
    it(`are those of ${version}, and those with a rule for older managers`, () => {
      const file = join(releasedFolder, releases[version], "stored-fields.json");
      const released: StoredFields = JSON.parse(readFileSync(file, "utf8"));
      const before = qualifiedNames(released);
      const now = qualifiedNames(stored, Object.keys(released));
      const added = now.filter((name) => !before.includes(name));
      const withoutRule = added.filter((name) => !(name in rules));
      const gone = before.filter((name) => !now.includes(name));
      assert.deepEqual({ withoutRule, gone }, { withoutRule: [], gone: [] });
      for (const [name, rule] of Object.entries(rules)) {
        if (added.includes(name) && "feature" in rule)
          assert.ok(
            !versionHas(version, rule.feature),
            `${name} needs a feature that ${version} lacks`,
          );
      }
    });
  }

  it("include all that have a rule", () => {
    const now = qualifiedNames(stored);
    assert.deepEqual(
      Object.keys(rules).filter((name) => !now.includes(name)),
      [],
    );
  });
});

function qualifiedNames(fields: StoredFields, types = Object.keys(fields)): string[] {
  return types.flatMap((type) => fields[type]?.map((name) => `${type}.${name}`) ?? []);
}
