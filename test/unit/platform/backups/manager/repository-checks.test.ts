import assert from "node:assert/strict";
import { silentLogger } from "../../../../../src/base/log.ts";
import type { ClusterInput } from "../../../../../src/gen/skep/Cluster.ts";
import type { RepositoryInput } from "../../../../../src/gen/skep/Repository.ts";
import type { RepositoryStatus } from "../../../../../src/gen/skep/RepositoryStatus.ts";
import type { Timestamp } from "../../../../../src/gen/skep/Timestamp.ts";
import type { VolumeInput } from "../../../../../src/gen/skep/Volume.ts";
import { toTimestamp } from "../../../../../src/model/time.ts";
import { checkRepository } from "../../../../../src/platform/backups/manager/checks/check.ts";
import { nextCheck } from "../../../../../src/platform/backups/manager/checks/check-schedule.ts";
import {
  type HealthJob,
  repositoryStatusOf,
  writeBackups,
  writeStatus,
} from "../../../../../src/platform/backups/manager/checks/health-job.ts";
import { backgroundAccess } from "../../../../../src/platform/backups/manager/repository/access.ts";
import { clusterTag } from "../../../../../src/platform/backups/manager/repository/cluster-snapshots.ts";
import { passwordOf } from "../../../../../src/platform/backups/manager/repository/passwords.ts";
import {
  clusterStateDigest,
  hasNewerVolumeBackup,
} from "../../../../../src/platform/backups/manager/repository/schedule.ts";
import { receiptTag } from "../../../../../src/platform/backups/model/snapshot-tags.ts";
import type { Snapshot } from "../../../../../src/platform/backups/restic/output.ts";
import { aCluster } from "../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../support/fakes/memory-proposer.ts";
import {
  aFile,
  aHolder,
  aVolume,
  type State,
  stateWith,
} from "../../../../support/fakes/states.ts";
import { having, type Parts, partOf, table } from "../../../../support/tables.ts";
import { homeOn, leaderContext } from "../../storage/manager/volumes/mounting-services.ts";

const findings = { text: "a pack is missing", hasWrongIndex: false, packs: [], snapshots: [] };

function beginCheck(cluster: ClusterInput, volume: VolumeInput, snapshots: Parts<Snapshot>[] = []) {
  const { store, seed, clock, force } = createMemoryStore();
  seed("cluster", aCluster(cluster));
  seed("node", aHolder(1));
  seed("volume", aVolume(volume));
  const job = partOf<HealthJob>({
    store,
    clock,
    log: silentLogger,
    nowMs: () => clock.now(),
    signal: new AbortController().signal,
    access: { repositoryId: "r", host: "own" },
    restic: {
      snapshots: async () =>
        snapshots.map((snapshot) =>
          partOf<Snapshot>({ id: "s", timeMs: 0, host: "own", tags: [], paths: [], ...snapshot }),
        ),
      forget: async (_access, ids) => assert.deepEqual(ids, []),
      maintenance: {
        check: async () => findings,
        rebuildIndex: async () => {},
        corruptFiles: async () => [],
        findIncomplete: async () => ["s"],
      },
    },
  });
  return {
    clock,
    force,
    status: () => repositoryStatusOf(store.view()),
    ended: checkRepository(job, { shares: ["all"], lastPart: 0 }),
  };
}

describe("a check that finds new damage", () => {
  const backups = { result: {} };
  const rows: Record<
    string,
    [{ answers?: number; cluster?: ClusterInput; volume?: VolumeInput; failures?: number }, boolean]
  > = {
    "waits for a new backup of the swarm": [{ answers: 0 }, true],
    "goes on after that": [{}, false],
    "waits for the images": [{ cluster: { savedImages: { images: [{}] } } }, true],
    "does not if there are none": [{ cluster: { savedImages: {} } }, false],
    "waits for a volume that had a backup": [{ volume: { backups } }, true],
    "does not for one that had none": [{ volume: { backups: {} } }, false],
    "does not once its backup has failed": [{ volume: { backups }, failures: 1 }, false],
    "does not if its node is gone": [{ volume: { backups, home: homeOn(9) } }, false],
  };
  for (const [name, [{ answers = 1, cluster, volume = {}, failures = 0 }, waits]] of Object.entries(
    rows,
  ))
    it(name, async () => {
      const { clock, force, status, ended } = beginCheck(
        { repository: { id: "r", status: {} }, ...cluster },
        volume,
      );
      await clock.run(0);
      force((tx) => {
        writeStatus(tx, { answeredRequests: answers });
        writeBackups(tx, (one) => ({ ...one, failures }));
      });
      await clock.run(1_000);
      assert.equal(status()?.damage?.isNew, waits);
      clock.advance(6 * 3_600_000);
      await ended;
      having({ checkError: "", losses: 1, damage: { isNew: false } })(status);
    });
});

describe("a check lists the incomplete snapshot", () => {
  const rows: Record<string, [Parts<Snapshot>, string, boolean]> = {
    "of the swarm": [{ tags: [clusterTag] }, "the swarm", false],
    "of a volume": [{ tags: ["volume=data"] }, "volume data", false],
    "of a receipt": [{ tags: ["volume=data", receiptTag] }, "volume data (receipt)", false],
    "of another host": [{ host: "laptop", paths: ["/home"] }, "/home", true],
  };
  for (const [name, [snapshot, content, isForeign]] of Object.entries(rows))
    it(name, async () => {
      const { status, ended } = beginCheck(
        { repository: { id: "r", status: { damage: {} } } },
        {},
        [snapshot, { id: "sound" }],
      );
      await ended;
      having({ damage: { snapshotCount: 1, snapshots: [{ content, isForeign }] } })(status);
    });
});

const { nowMs } = leaderContext;
const [today, yesterday] = [toTimestamp(nowMs), toTimestamp(nowMs - 86_400_000)];

table(
  "the next check reads",
  (status: Parts<RepositoryStatus>) =>
    nextCheck(partOf<RepositoryStatus>(status), nowMs, 0)?.shares,
  {
    "one part at first": [{}, [{ part: 1, of: 25 }]],
    "nothing on the same day": [{ checkedAt: today }, undefined],
    "all on a user's order": [{ checkedAt: today, checkOrder: {} }, ["all"]],
    "all at once after new damage": [
      { checkedAt: today, damage: { isNew: true, files: [] } },
      ["all"],
    ],
    "all while files are changed": [
      { checkedAt: yesterday, damage: { files: ["data/1"] } },
      ["all"],
    ],
  },
);

table(
  "background work on the repository",
  (given: RepositoryInput) =>
    backgroundAccess(
      stateWith({ cluster: [aCluster({ repository: { id: "r", spec: {}, ...given } })] }),
    )?.repositoryId,
  {
    "waits for the swarm's first backup": [{}, undefined],
    "begins after its success": [{ status: { digest: "d" } }, "r"],
    "begins after its failure": [{ status: { backupError: "full" } }, "r"],
    "needs a setting": [{ spec: null, status: { digest: "d" } }, undefined],
  },
);

table(
  "the swarm needs a new backup",
  (given: State) => clusterStateDigest(stateWith(given)) !== clusterStateDigest(stateWith()),
  {
    "for a secret": [{ secret: [aFile("key")] }, true],
    "not for an earlier version of one": [
      { secret: [{ ...aFile("key"), superseded: today }] },
      false,
    ],
    "for an ACME account": [{ cluster: [aCluster({ acme: { thumbprint: "t" } })] }, true],
    "for an issued certificate": [
      { certificate: [{ id: "shop.test", acme: { issued: {} } }] },
      true,
    ],
    "not for one that is only ordered": [{ certificate: [{ id: "shop.test", acme: {} }] }, false],
  },
);

table(
  "a volume's backup is newer than the swarm's",
  (lastAt: Timestamp) =>
    hasNewerVolumeBackup(
      stateWith({
        cluster: [aCluster({ repository: { status: { backupAt: yesterday } } })],
        volume: [aVolume({ backups: { lastAt } })],
      }),
    ),
  {
    "if it is later": [today, true],
    "not at the same time": [yesterday, false],
  },
);

table(
  "a password file loses its byte order mark and line end",
  (encoding: BufferEncoding) => passwordOf(Buffer.from("\ufeffsecret\r\n", encoding)).toString(),
  {
    "in UTF-8": ["utf8", "secret"],
    "in UTF-16": ["utf16le", "secret"],
  },
);
