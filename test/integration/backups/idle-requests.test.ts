import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { must } from "../../../src/base/assert.ts";
import { type Clock, systemClock } from "../../../src/base/clock.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { systemRandom as random } from "../../../src/base/random.ts";
import { toDuration, toTimestamp } from "../../../src/model/time.ts";
import { ImageSaver } from "../../../src/platform/backups/daemon/saved-images/image-saver.ts";
import { HealthLoop } from "../../../src/platform/backups/manager/checks/health-loop.ts";
import { noBackups } from "../../../src/platform/backups/manager/plan-backup.ts";
import {
  ownerAccess,
  repositoryAccess,
} from "../../../src/platform/backups/manager/repository/access.ts";
import {
  imageFile,
  imageTags,
} from "../../../src/platform/backups/manager/repository/image-snapshots.ts";
import { RepositoryLoop } from "../../../src/platform/backups/manager/repository/repository-loop.ts";
import { stagingTag } from "../../../src/platform/backups/model/snapshot-tags.ts";
import { Restic } from "../../../src/platform/backups/restic/restic.ts";
import { SnapshotCache } from "../../../src/platform/backups/restic/snapshot-cache.ts";
import { backUp } from "../../../src/platform/backups/worker/back-up.ts";
import { Baselines } from "../../../src/platform/backups/worker/baselines.ts";
import {
  repositoryProblems,
  swarmBackupProblems,
} from "../../../src/platform/problems/manager/detection/backup-problems.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { aCluster } from "../../support/fakes/builders.ts";
import { FakeClock } from "../../support/fakes/fake-clock.ts";
import { createMemoryStore } from "../../support/fakes/memory-proposer.ts";
import { until } from "../../support/until.ts";
import { cheapKey } from "../../support/volumes/cheap-key.ts";
import { CountingS3 } from "../../support/volumes/counting-s3.ts";

const minuteMs = 60_000;
const password = Buffer.from("password");
const image = { id: `sha256:${"a".repeat(64)}`, reference: "shop:1" };
const volumes = ["a", "b", "c", "d", "e"];

const s3 = new CountingS3();
const stop = new AbortController();
const { signal } = stop;
const { store, seed, clock: time } = createMemoryStore(new FakeClock(Date.UTC(2026, 2, 1, 1)));
let folder: string;
let baselines: Baselines | undefined;
let callsUnderWay = 0;

const clockWith = (setTimer: Clock["setTimer"]): Clock => ({
  now: () => time.now(),
  monotonic: () => time.monotonic(),
  setTimer,
});
/** The loops look at the store once a minute, and programs have real time limits. */
const loopClock = clockWith((ms, fn) => time.setTimer(ms && Math.max(ms, minuteMs), fn));
const programClock = clockWith((ms, fn) => systemClock.setTimer(ms, fn));

function tracked<T extends object>(target: T): T {
  return new Proxy(target, {
    get(_, key) {
      const member: unknown = Reflect.get(target, key);
      if (typeof member !== "function") return member instanceof Object ? tracked(member) : member;
      return (...args: unknown[]) => {
        callsUnderWay += 1;
        return member.apply(target, args).finally(() => {
          callsUnderWay -= 1;
        });
      };
    },
  });
}

const resticOf = (name: string) =>
  tracked(new Restic({ folder: join(folder, name) }, { clock: programClock, random }));
const access = () => must(repositoryAccess(store.view()), "the access");
const problems = () =>
  [...repositoryProblems(store.view()), ...swarmBackupProblems(store.view(), time.now())].map(
    ({ text }) => text,
  );

/** The time stands still until restic has ended, and backups, images, surveys and checks each wait for their timer. */
async function pass(minutes: number): Promise<void> {
  for (let minute = 0; minute < minutes; minute += 1) {
    await time.run(minuteMs);
    await until("the loops' rest", 300_000, () => callsUnderWay === 0 && time.pending >= 4, 5);
  }
}

/** The setting is as 0.4.0 has stored it, except that backups expire soon. */
async function setRepository(): Promise<void> {
  seed("secret", { id: "key", spec: { annotations: { name: "key" }, data: password } });
  const spec = {
    ...{
      location: await s3.start(),
      clusterInterval: toDuration(60 * minuteMs),
      clusterKeepDays: 1,
    },
    ...{ passwordSecret: "key", s3AccessKeySecret: "key", s3SecretKeySecret: "key", s3Region: "" },
    ...{ s3CaSecret: "", sftpKeySecret: "", sftpHostKeys: [] },
  };
  const restic = resticOf("images");
  const { id } = await restic.open(ownerAccess(store.view(), spec), { signal });
  const [name, file] = must(
    [...s3.objects].find(([one]) => one.startsWith("keys/")),
    "a key",
  );
  const key = cheapKey(file, password);
  const nodeKeyId = createHash("sha256").update(key).digest("hex");
  s3.objects.set(`keys/${nodeKeyId}`, key).delete(name);
  const status = { prunedAt: toTimestamp(time.now()) };
  const repository = { id, spec, status, nodeKeyId, nodePassword: String(password) };
  const agreedTime = { at: toTimestamp(time.now() + 3 * 1440 * minuteMs) };
  seed("cluster", aCluster({ repository, agreedTime, savedImages: { images: [image] } }));
  seed(
    "volume",
    ...volumes.map((volume) => ({ id: volume, name: volume, labels: { "skep.backup.keep": "1" } })),
  );
  const source = { file: imageFile, content: () => Readable.from([Buffer.from("image")]) };
  await restic.backup(access(), { source, tags: imageTags(image.id) }, { signal });
  // A node has left this behind.
  await restic.backup(access(), { source, tags: [stagingTag, "volume=a"] }, { signal });
}

/** Does what a node does on the leader's order, and records the result. */
async function backUpVolume(id: string, restic: Restic, keep = "1"): Promise<void> {
  const dataPath = join(folder, "volumes", id);
  if (mkdirSync(dataPath, { recursive: true })) writeFileSync(join(dataPath, "rows"), id);
  const copy = {
    id,
    name: id,
    dataPath,
    state: "COPY_ACTIVE",
    labels: {},
    isEmpty: false,
    isSealed: false,
    sinceMs: 0,
  } as const;
  const parentSnapshotId = store.view().get("volume", id)?.backups?.result?.snapshotId ?? "";
  const command = () => ({ id, copyId: id, maxPauseMs: minuteMs, keep, parentSnapshotId });
  const copies = { root: folder, activeCopy: () => copy, hold: () => () => {} };
  const deps = { restic, random, copies, clock: programClock, log: silentLogger };
  baselines ??= new Baselines({ ...deps, signal });
  const [result = null] = await backUp(
    {
      members: [{ volume: copy, command }],
      access: access(),
      onProgress: () => {},
      awaitTurn: async () => false,
      confirmSession: async () => {},
      pause: { totalMs: 0 },
      signal,
    },
    {
      ...deps,
      baselines,
      snapshotCache: new SnapshotCache(),
      freezer: { whileFrozen: (_names, _limits, work) => work(signal).then(() => 0) },
    },
  );
  const lastAt = toTimestamp(time.now());
  const backups = { ...noBackups, result, lastAt, expiry: { since: lastAt, error: "" } };
  await store.update((tx) => tx.update("volume", { ...must(tx.get("volume", id), id), backups }));
}

// The leader's loops and real restic work through simulated days. Each case continues the one before.
describe("an idle swarm with a repository on S3", function () {
  this.timeout(900_000);
  let network: TestNetwork;
  let loops: { stop(): Promise<void> }[] = [];

  before(async () => {
    network = await createHosts(1);
    folder = must(network.hosts[0], "a host").stateDir;
    await setRepository();
    const deps = {
      store,
      random,
      nodeId: "m",
      isLeader: () => true,
      clock: loopClock,
      log: silentLogger,
      restic: resticOf("leader"),
    };
    const identity = {
      current: () => assert.fail("no image is fetched"),
      onChange: () => () => {},
    };
    loops = [
      new RepositoryLoop(deps),
      new HealthLoop(deps),
      new ImageSaver({ ...deps, identity, restic: resticOf("images") }),
    ];
  });
  after(async () => {
    stop.abort();
    await Promise.all(loops.map((loop) => loop.stop()));
    s3.stop();
    await network?.destroy();
  });

  it("makes under 1,000 requests a day, with an image and daily backups of five volumes", async () => {
    const node = resticOf("node");
    for (const day of [1, 2]) {
      s3.requests.length = 0;
      await pass(720);
      const before = s3.requests.length;
      for (const id of volumes) await backUpVolume(id, node);
      const ofVolumes = s3.requests.length - before;
      await pass(720);
      process.stdout.write(
        `day ${day}: ${s3.requests.length} requests, ${ofVolumes} of them by the volumes' node\n`,
      );
      assert.ok(s3.requests.length < 1_000);
    }
    assert.deepEqual(problems(), []);
    assert.equal(store.view().cluster()?.repository?.status?.checkedPart, 2);
    assert.ok(
      s3.requests.some((request) => request.startsWith("DELETE /bucket/data/")),
      "it has pruned",
    );
    assert.deepEqual(await node.snapshots(access(), [stagingTag], { signal }), []);
  });

  it("makes under 1,000 requests an hour for a backup every five minutes, which the leader expires", async () => {
    const node = resticOf("node");
    s3.requests.length = 0;
    for (let round = 0; round < 12; round += 1) {
      writeFileSync(join(folder, "volumes/a/rows"), `row ${round}`);
      await backUpVolume("a", node, "");
      await pass(5);
    }
    process.stdout.write(`${s3.requests.length} requests\n`);
    assert.ok(s3.requests.length < 1_000);
  });

  it("misses the repository within two hours, and finds it again within minutes", async () => {
    await pass(30);
    const config = must(s3.objects.get("config"), "the config");
    s3.objects.delete("config");
    for (let minute = 0; minute < 125 && !/is gone/.test(problems().join()); minute += 1)
      await pass(1);
    assert.match(problems().join(), /is gone or was replaced/);
    s3.objects.set("config", config);
    await pass(3);
    assert.deepEqual(problems(), []);
  });
});
