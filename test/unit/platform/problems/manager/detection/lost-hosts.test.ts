import type { ComparisonOutcome } from "../../../../../../src/gen/skep/ComparisonOutcome.ts";
import type { NodeInput } from "../../../../../../src/gen/skep/Node.ts";
import type { Problem } from "../../../../../../src/gen/skep/Problem.ts";
import type { ReleaseInput } from "../../../../../../src/gen/skep/Release.ts";
import type { ReplacedCopyInput } from "../../../../../../src/gen/skep/ReplacedCopy.ts";
import type { VolumeInput } from "../../../../../../src/gen/skep/Volume.ts";
import { toTimestamp } from "../../../../../../src/model/time.ts";
import { pendingRestoreNote } from "../../../../../../src/platform/backups/manager/auto-restore/describe-outlook.ts";
import { withHiddenProblems } from "../../../../../../src/platform/problems/manager/detection/hidden-problems.ts";
import {
  nodeSubject,
  problemOf,
  swarmSubject,
  withSources,
} from "../../../../../../src/platform/problems/manager/detection/problem.ts";
import { replacedCopyProblems } from "../../../../../../src/platform/problems/manager/detection/returned-copies.ts";
import { unreachableVolumeProblems } from "../../../../../../src/platform/problems/manager/detection/unreachable-volumes.ts";
import { conditionOf } from "../../../../../../src/platform/storage/manager/volumes/describe-volume.ts";
import {
  aHolder,
  aNamedService,
  aTaskSpecMounting,
  aVolume,
  down,
  stateWithData,
} from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";

const minuteMs = 60_000;
const minute = (count: number) => toTimestamp(count * minuteMs);
const outage = { lastSeenAt: minute(3), dueAt: minute(13) };
const failure = { reason: "node host2: disk full" };
const automatic = { hostname: "host1", lastSeenAt: minute(3) };
const transfer = { kind: "TRANSFER_RESTORE", toNodeId: "node2" } as const;
const drained = { ...down, spec: { availability: "DRAIN" } } as const;

interface Given extends VolumeInput {
  readonly node?: NodeInput | "removed";
  readonly replicas?: number;
}

/** By default, the volume has a policy and a backup from minute 1, and its host was last seen at minute 3. */
function lostHost({ node = down, replicas = 1, ...given }: Given) {
  const restorePoint = { dataId: "copy1", at: minute(1), capturedAt: minute(1) };
  const volume = aVolume({
    labels: { "skep.backup": "@hourly", "skep.backup.restore-after": "10m" },
    home: { nodeId: "node1", copyId: "copy1", hostname: "host1", lease: {} },
    users: [{ service: "db", isCurrent: true }],
    backups: { lastAt: minute(1), restorePoint },
    outage,
    reservation: { nodeId: "node2" },
    ...given,
  });
  const view = stateWithData({
    node: [...(node === "removed" ? [] : [aHolder(1, [{}], node)]), aHolder(2, [])],
    service: [aNamedService("db", { task: aTaskSpecMounting("data"), replicated: { replicas } })],
    volume: [volume],
  });
  return { view, volume };
}

const tells = (stage: string | undefined, text: RegExp) => having([{ stage, text }]);

table(
  "a volume whose host is lost",
  (given: Given) => {
    const { view, volume } = lostHost(given);
    return unreachableVolumeProblems(view, volume, 5 * minuteMs);
  },
  {
    "has the age of its backup, and the time of its restore": [
      {},
      tells(
        "automatic",
        /down; its last backup is 4 minutes old, from \S+T00:01:00Z; Skep will restore it on node host2 at about \S+T00:13:00Z, unless the host returns first$/,
      ),
    ],
    "is incomplete before the first probes": [
      { outage: null },
      having([{ stage: "automatic", isIncomplete: true }]),
    ],
    "keeps its stage during the restore": [
      { transfer: { ...transfer, automatic }, outage: { ...outage, triedNodeIds: ["node2"] } },
      tells("automatic", /Skep is restoring it on node host2$/),
    ],
    "says why an attempt has failed": [
      { failure, outage: { ...outage, triedNodeIds: ["node2"] } },
      tells("retrying", /has failed \(node host2: disk full\); Skep will try again on node host2/),
    ],
    "omits the time of that attempt": [
      { failure: { ...failure, at: minute(14) }, outage: { ...outage, triedNodeIds: ["node2"] } },
      tells("retrying", /will try again on node host2$/),
    ],
    "keeps that stage during the next attempt": [
      {
        failure,
        transfer: { ...transfer, automatic },
        outage: { triedNodeIds: ["node2", "node2"] },
      },
      tells("retrying", /has failed \(.*\); Skep is restoring/),
    ],
    "ignores the failure of an earlier move": [{ failure }, tells("automatic", /Z; Skep will/)],
    "names the command if the policy refuses": [
      { outage: { ...outage, lastSeenAt: minute(90) } },
      tells("manual", /will not restore it, because .* max-loss .*"skep volume restore data"/),
    ],
    "names the command without a policy": [
      { labels: {} },
      tells("manual", /4 minutes old.* no restore-after policy; .*"skep volume restore data"/),
    ],
    "may have no backup": [
      { labels: {}, backups: null },
      tells("manual", /no known backup; .*"skep volume backups data"/),
    ],
    "has no stage during a user's restore": [{ transfer }, tells(undefined, /on node host2$/)],
    "discourages a restore while the host answers": [
      { outage: { isAnswering: true } },
      tells("host-answers", /still answers.*Only if the data is gone/),
    ],
    "is then no problem without a policy": [
      { labels: {}, node: { status: { state: "DOWN", hostAnswers: true } } },
      [],
    ],
    "is one after the node's removal": [{ node: "removed" }, tells("manual", /join again/)],
    "is one with stopped services": [{ replicas: 0 }, tells("manual", /are stopped/)],
    "is none if its node is also drained": [{ replicas: 0, node: drained }, []],
    "is none without a service": [{ users: [] }, []],
    "is none once the node is back": [{ node: {} }, []],
  },
);

table(
  "the note of such a volume",
  (given: Given) => {
    const { view, volume } = lostHost(given);
    return pendingRestoreNote(view, volume) ?? conditionOf(view, volume).note;
  },
  {
    "says when Skep restores": [{}, /which is down; Skep will restore it [^"]*$/],
    "says who restores": [{ transfer: { ...transfer, automatic } }, /host2 by its policy[^"]*$/],
    "gives advice without a policy": [{ labels: {} }, /down: bring the node back, restore a/],
  },
);

interface Restored extends ReplacedCopyInput {
  readonly hours?: number;
  readonly release?: ReleaseInput;
}

const deployed = (at: number, given: ReleaseInput = {}): ReleaseInput => ({
  ...{ id: "shop/7", stack: "shop", number: 7, state: "RELEASE_DEPLOYED", endedAt: minute(at) },
  steps: [{ action: "STEP_UPDATE" }],
  ...given,
});
const compared = (outcome: ComparisonOutcome) => ({ comparison: { outcome } });
const withoutRelease = tells("restored", /are missing; if that host/);

table(
  "an automatic restore",
  ({ hours = 1, release, ...given }: Restored) => {
    const record = { copyId: "copy1", failoverKind: "TRANSFER_RESTORE", at: minute(14) } as const;
    const volume = aVolume({
      home: { nodeId: "node2", copyId: "copy2", hostname: "host2" },
      owner: { stack: "shop" },
      replaced: [{ ...record, backupAt: minute(1), automatic, ...given }],
    });
    const node = [aHolder(1, [{ state: given.comparison ? "COPY_ASIDE" : "COPY_ACTIVE" }])];
    const view = stateWithData({ node, volume: [volume], release: release ? [release] : [] });
    return replacedCopyProblems(view, volume, hours * 60 * minuteMs);
  },
  {
    "names its node and the missing writes": [
      {},
      tells("restored", /node host2; the writes from \S+T00:01:00Z to \S+T00:03:00Z are missing/),
    ],
    "is listed for a day": [{ hours: 25 }, []],
    "names a release since the backup": [
      { release: deployed(2) },
      tells("restored", /release 7 of stack shop was deployed after the backup/),
    ],
    "omits one before the backup": [{ release: deployed(0.5) }, withoutRelease],
    "omits one after the switch": [{ release: deployed(15) }, withoutRelease],
    "omits one of another stack": [{ release: deployed(2, { stack: "blog" }) }, withoutRelease],
    "omits one that changed nothing": [{ release: deployed(2, { steps: [] }) }, withoutRelease],
    "goes on as the returned copy, for however long": [
      { ...compared("COMPARISON_DIFFERENT"), hours: 99 },
      tells("returned", /restored automatically .* has newer writes/),
    ],
    "claims nothing that no comparison has shown": [
      compared("COMPARISON_PENDING"),
      tells("returned", /may have newer writes/),
    ],
    "may turn out to have lost nothing": [
      compared("COMPARISON_EQUAL"),
      tells("lossless", /no writes are missing/),
    ],
    "is then listed for an hour": [{ ...compared("COMPARISON_EQUAL"), hours: 2 }, []],
    "is not a user's restore": [{ automatic: null }, []],
  },
);

const ofNode = (kind: "disk-use" | "node-down", n = 1) =>
  problemOf(nodeSubject(aHolder(n)), kind, "");
const ofVolume = problemOf({ ...swarmSubject, object: "volume", objectId: "data" }, "backup", "");

table(
  "an open alert whose problem is no longer listed",
  ([alert, given = {}]: [Problem, Given?]) =>
    withHiddenProblems(lostHost(given).view, [], [alert]).includes(alert),
  {
    "stays open while its node is down": [[ofNode("disk-use")], true],
    "stays open while its volume's node is down": [[ofVolume], true],
    "stays open while a peer is down": [[withSources(ofNode("disk-use", 2), ["node1"])], true],
    "ends if another node is down": [[ofNode("disk-use", 2)], false],
    "ends when the node is back": [[ofNode("disk-use"), { node: {} }], false],
    "ends when the node is removed": [[ofNode("disk-use"), { node: "removed" }], false],
    "ends when the node is drained": [[ofNode("disk-use"), { node: drained }], false],
    "ends when the volume is elsewhere": [[ofVolume, { home: { nodeId: "node2" } }], false],
  },
);
