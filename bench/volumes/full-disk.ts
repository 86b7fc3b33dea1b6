// Backs up a PostgreSQL under pgbench on a disk with 2 GB free, and again after a restart of the daemon. If that is too
// little, it prints the refusal and frees more. Each backup is restored, and must hold all earlier transactions.
// Arguments: the file system; pgbench's scale, where 65 makes 1 GB; the MB of another table, which is not written.
import { rmSync, statfsSync } from "node:fs";
import { loadavg } from "node:os";
import type { ClusterVolumeJson } from "../../src/api/wire/cluster-volume.ts";
import type { BackupStatusJson } from "../../src/api/wire/volume-backup.ts";
import { must } from "../../src/base/assert.ts";
import { runCommand } from "../../src/base/command.ts";
import { errorMessage } from "../../src/base/errors.ts";
import { BackedUpPostgres } from "../../test/app/backed-up-postgres.ts";
import { getJson, TestCluster } from "../../test/support/cluster/test-cluster.ts";
import { until } from "../../test/support/until.ts";
import {
  fileSystemKinds,
  giveVolumesFileSystem,
} from "../../test/support/volumes/loop-file-system.ts";
import { cpuSecondsOf, megabytesOf, print } from "./figures.ts";
import { completionsOf, longestGap, startLoad } from "./pgbench.ts";

const [kindText = "ext4", scale = "335", archiveMegabytes = "0"] = process.argv.slice(2);
const kind = must(
  fileSystemKinds.find((name) => name === kindText),
  "ext4, xfs or btrfs",
);
const freeBytes = 2e9;
const cluster = await TestCluster.create({ managers: 1 });
const daemon = cluster.first;
const db = new BackedUpPostgres(daemon);
const [logs, filler, volume] = [
  db.at("logs"),
  db.at("d/volumes/.filler"),
  db.at("d/volumes/shop_data/_data"),
];

try {
  await giveVolumesFileSystem(daemon, { kind, sizeMiB: 40_000 });
  await awaitDaemon();
  await fillDatabase();
  await startLoad((...args) => db.run(args.shift() ?? "", ...args), {
    logs,
    network: "shop_default",
    password: "password",
  });
  await runCommand("fallocate", ["-l", String(availableBytes() - freeBytes), filler]);
  print(kind, {
    volumeMB: await megabytesOf(volume).catch(() => Number.NaN),
    freeMB: freeBytes / 1e6,
  });
  const first = await backUp("first backup");
  await daemon.stop();
  await daemon.start();
  await awaitDaemon();
  const second = await backUp("after a restart of the daemon");
  await db.run("service rm load");
  rmSync(filler, { force: true });
  for (const backup of [first, second]) await checkRestore(backup);
} finally {
  await cluster.destroy();
}

async function awaitDaemon(): Promise<void> {
  await until("a leader", 120_000, () => db.run("node ls").then(Boolean, () => false), 500);
}

async function fillDatabase(): Promise<void> {
  await db.deploy();
  await db.setRepository();
  const mount = "src=shop_data,dst=/var/lib/postgresql/data,volume-label=skep.backup.max-pause=5m";
  await db.run(`service update --mount-add=${mount} shop_db`);
  await db.ready();
  await db.sql("ALTER SYSTEM SET max_wal_size = '128MB'", "SELECT pg_reload_conf()");
  await db.run(`service exec shop_db pgbench -U shop -qi -I dtGvp -s ${scale} shop`);
  await db.sql(
    "CREATE TABLE archive (id int, data text)",
    "ALTER TABLE archive ALTER data SET STORAGE EXTERNAL",
    `INSERT INTO archive SELECT id, repeat(md5(id::text), 31250) FROM generate_series(1, ${archiveMegabytes}) id`,
    "VACUUM FREEZE archive",
    "CHECKPOINT",
    "CHECKPOINT", // Removes the log that was written during the first.
  );
}

function backUp(title: string): ReturnType<typeof measureBackup> {
  return measureBackup(title).catch((error: unknown) => {
    process.stdout.write(`${errorMessage(error)}\n`);
    rmSync(filler);
    return measureBackup(`${title}, with more space`);
  });
}

function availableBytes(): number {
  const { bavail, bsize } = statfsSync(volume);
  return bavail * bsize;
}

async function measureBackup(title: string): Promise<{ id: string; atSeconds: number }> {
  const beforeBytes = availableBytes();
  let [cpuSeconds, takenMB] = [0, 0];
  const sampler = setInterval(() => {
    takenMB = Math.max(takenMB, (beforeBytes - availableBytes()) / 1e6);
  }, 500);
  const { seconds, gap } = await longestGap(logs, async () => {
    cpuSeconds = await cpuSecondsOf(daemon.pid, () => db.backUp());
  }).finally(() => clearInterval(sampler));
  const status = await getJson<BackupStatusJson>(daemon, "/swarm/volumes/shop_data/backup");
  const { ID, Time, Pause } = must(status.Last, "a backup");
  const loadAverage = loadavg()[0] ?? 0;
  print(title, {
    seconds,
    cpuSeconds,
    takenMB,
    pauseSeconds: Pause / 1e9,
    longestGapSeconds: gap,
    loadAverage,
  });
  return { id: ID, atSeconds: Date.parse(Time) / 1000 };
}

async function checkRestore({ id, atSeconds }: { id: string; atSeconds: number }): Promise<void> {
  await db.run(`volume restore shop_data --at=${id}`);
  await db.ready();
  const acknowledged = completionsOf(logs).filter((at) => at < atSeconds).length;
  const restored = Number(await db.sql("SELECT count(*) FROM pgbench_history"));
  print(`transactions of backup ${id}`, { acknowledged, restored });
  if (restored < acknowledged) process.exitCode = 1;
  const [described] = await getJson<ClusterVolumeJson[]>(daemon, "/swarm/volumes/shop_data");
  for (const { ID } of described?.StaleCopies ?? [])
    await db.run(`volume rm --cluster --copy ${ID} shop_data`);
}
