import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { schema } from "../../src/gen/schema.ts";
import {
  alertReceivers,
  detachedRuns,
  type Feature,
  routeInheritance,
} from "../../src/model/features/features.ts";
import { previousRelease, releases } from "../support/released/released-build.ts";
import { type StoredFields, storedFieldsOf } from "../support/released/stored-fields.ts";
import { releasedFolder } from "../support/testdata.ts";

/**
 * A manager of the previous release drops the fields that it does not know, and may lead without them. So either a
 * feature keeps such managers out once the field is in use, or its loss must cost no data.
 */
type Rule = { readonly feature: Feature } | { readonly ifLost: string };

/** The fields and enum values that the previous release lacks. The rule of a field covers the new messages below it. */
const rules: Record<string, Rule> = {
  "Service.inheritance": { feature: routeInheritance },
  "Service.blocksMetadataByDefault": {
    ifLost: "the service reaches the metadata service, as in that release, and the doctor names it",
  },
  "BackupResult.limits": {
    ifLost: "only the listing of the backups shows them, until the next one",
  },
  "VolumeInventory.fileSystem": { ifLost: "no loss of metadata is predicted for that node" },
  "TransferReport.metadataLoss": { ifLost: "the restore is tried again, as in that release" },
  "TransferReport.isRepositoryUnavailable": { ifLost: "the next attempt waits for its backoff" },
  "TransferFailure.attempts": { ifLost: "each node is tried once more before a loss is accepted" },
  "AutomaticRestore.metadataLoss": { ifLost: "only the timeline and the node's log name the loss" },
  "ReplacedCopy.replacedBy": { ifLost: "the list of volumes does not say what set the copy aside" },
  "Cluster.receivers": { feature: alertReceivers },
  "Webhook.receiver": { feature: alertReceivers },
  "Webhook.scope": { feature: alertReceivers },
  "Webhook.severity": { feature: alertReceivers },
  "Cluster.deployTickets": { ifLost: "such a leader has no queue, and refuses a second deploy" },
  "Release.untouched": { ifLost: "only the deploy queue reads it, and such a leader has none" },
  "Service.hold": { ifLost: "the job of a restored swarm runs, as in that release" },
  "Webhook.isUrlHeld": { ifLost: "a restored swarm sends alerts, as in that release" },
  "Webhook.isHeartbeatHeld": { ifLost: "a restored swarm calls the URL, as in that release" },
  "RepositoryStatus.originalWroteAt": { ifLost: "the next scan of the repository finds it" },
  "OneOffSpec.isDetached": { feature: detachedRuns },
  "Service.servedImages": { ifLost: "they are inferred from the revisions that have completed" },
  "Release.isTransient": {
    ifLost: "it counts as an ordinary release, like one that such a leader accepts",
  },
  "ReleaseStep.edit": { ifLost: "no manual change is recorded for the step" },
  "ReleaseStep.isDeferred": { ifLost: "the step does not wait for the others, as in that release" },
  "Service.runs": { ifLost: "earlier runs are not listed, and the current one has no author" },
  "Secret.sources": {
    ifLost: "they are inferred from the releases, as for that release's secrets",
  },
  "Config.sources": {
    ifLost: "they are inferred from the releases, as for that release's configs",
  },
  "Service.lastRun": {
    ifLost: "attempts use the current spec, as in that release, until a migration restores it",
  },
  "Revision.servedBeforeExit": {
    ifLost: "a rollback starts such a revision only if the newer one serves",
  },
  "ReleaseStep.stoppedRun": {
    ifLost: "the undo does not wait for the run's tasks, as in that release",
  },
  "ReleaseFailure.isCancelled": {
    ifLost: "a healthy run may finish, until the release is cancelled again",
  },
  "RepositoryStatus.defaultScheduleAt": { ifLost: "default backups wait for another hour" },
  "BackupRun.isDefault": { ifLost: "the default retention spares that backup" },
  "VolumeBackups.hostnames": {
    ifLost: "restored data keeps its slot's hostname, as in that release",
  },
  "Cluster.removedBuilds": { ifLost: "any deployer may run those images, as in that release" },
  "Imports.sources": { ifLost: "the guard asks once more about a checkout's private env file" },
  "Node.history": {
    ifLost: "the node follows any state with a long enough log, and keeps its volumes",
  },
  "Imports.replaced": { ifLost: "a stale shell overrides the store, as in that release" },
  "HostAddresses.defaultIp": { ifLost: "the node reports it again in its next session" },
  "DatabaseClassification.image": {
    ifLost: "the next leader records it again from the nodes' reports",
  },
  "HeldImage.traits": { ifLost: "the node reports them again in its next session" },
  "VolumeTransfer.givesUpHost": { ifLost: "the switch waits until the command is repeated" },
  "ReplacedCopy.comparison": { ifLost: "the copy is kept until a user deletes it" },
  "VolumeInventory.compared": { ifLost: "the node reports them again in its next session" },
  "Volume.reservation": {
    ifLost:
      "no room is held, as in that release, until the next leader reserves it for a waiting restore",
  },
  "Task.lease": { ifLost: "the database waits for its host, until the next renewal" },
  "CopyStorage.isGlobal": { ifLost: "the node reports it again in its next session" },
  "Task.blocksMetadata": { ifLost: "the task reaches the metadata service, as in that release" },
  "NodeStatus.clockRefusal": { ifLost: "the leader asks the node for its time again" },
};

describe("the stored fields", () => {
  const stored = storedFieldsOf(schema);

  for (const [version, commit] of Object.entries(releases)) {
    if (!existsSync(fileOf(commit))) continue;
    it(`include those of ${version}`, () => {
      const now = qualifiedNames(stored);
      const gone = qualifiedNames(fieldsOf(commit)).filter((name) => !now.includes(name));
      assert.deepEqual(gone, []);
    });
  }

  it(`have a rule exactly if ${previousRelease} lacks them`, () => {
    const released = fieldsOf(releases[previousRelease]);
    const before = qualifiedNames(released);
    const now = qualifiedNames(stored, Object.keys(released));
    const added = now.filter((name) => !before.includes(name));
    assert.deepEqual(new Set(added), new Set(Object.keys(rules)));
  });
});

function fileOf(commit: string): string {
  return join(releasedFolder, commit, "stored-fields.json");
}

function fieldsOf(commit: string): StoredFields {
  return JSON.parse(readFileSync(fileOf(commit), "utf8"));
}

function qualifiedNames(fields: StoredFields, types = Object.keys(fields)): string[] {
  return types.flatMap((type) => fields[type]?.map((name) => `${type}.${name}`) ?? []);
}
