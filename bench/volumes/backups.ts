// The cost of a PostgreSQL's first and later backups, beside plain restic on the live volume, and then with a long
// history in the repository. Argument: the size of the large table in MB.
import { readFileSync } from "node:fs";
import { loadavg } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import type { BackupStatusJson } from "../../src/api/wire/volume-backup.ts";
import { runCommand } from "../../src/base/command.ts";
import { BackedUpPostgres } from "../../test/app/backed-up-postgres.ts";
import { getJson, TestCluster } from "../../test/support/cluster/test-cluster.ts";
import { cpuSecondsOf, megabytesOf, print } from "./figures.ts";
import { addHistory } from "./snapshot-history.ts";

const megabytes = Number(process.argv[2] ?? 5_000);
const timeoutMs = 3_600_000;
const cluster = await TestCluster.create({ managers: 1 });
const daemon = cluster.first;
const db = new BackedUpPostgres(daemon);
const volume = db.at("d/volumes/shop_data/_data");
const randomBytes = (count: number) => `pg_read_binary_file('/dev/urandom', 0, ${count})`;
const smallChange = "UPDATE small SET n = n + 1 WHERE id = 1";

try {
  await db.deploy();
  await db.sql(
    ...[
      "ALTER SYSTEM SET max_wal_size = '128MB'",
      "ALTER SYSTEM SET autovacuum = off",
      "SELECT pg_reload_conf()",
    ],
    "CREATE TABLE small AS SELECT generate_series(1, 10000) AS id, 0 AS n",
    `CREATE TABLE large AS SELECT id, ${randomBytes(1e6)} AS data FROM generate_series(1, ${megabytes}) id`,
    "VACUUM FREEZE",
  );
  await db.setRepository();
  await restic("plain", "init");
  await db.run("swarm repository backup");
  print("volume", { MB: await megabytesOf(volume) });
  await measureBackup("first backup", "SELECT 1");
  for (let round = 0; round < 3; round += 1)
    await measureBackup("a row of the small table", smallChange);
  await measureBackup("a row of the large table", `UPDATE large SET data = '' WHERE id = 1`);
  print("retained between backups", {
    MB: await megabytesOf(db.at("d/volumes/.backup-baselines")),
  });
  await measureLeader("a minute", () => sleep(65_000));

  await addHistory(db.at("repository"), (...args) => restic("repository", ...args));
  const list = () => db.run("volume backups shop_data");
  await measureLeader("history: first listing and two minutes", () =>
    list().then(() => sleep(120_000)),
  );
  await measureBackup("history: a row of the small table", smallChange);
  await measureLeader("history: the minute after that", () => sleep(65_000));
  await measureLeader("history: a listing", list);
  print("machine", { loadAverage: loadavg()[2] ?? 0 });
} finally {
  await cluster.destroy();
}

async function measureBackup(title: string, change: string): Promise<void> {
  await db.sql(change, "CHECKPOINT");
  await sleep(4_000); // Files that have just changed would be copied again by the next backup.
  const sizeBefore = await megabytesOf(db.at("repository"));
  const skepCpuSeconds = await cpuSecondsOf(daemon.pid, () => db.backUp());
  const status = await getJson<BackupStatusJson>(daemon, "/swarm/volumes/shop_data/backup");
  print(title, {
    skepCpuSeconds,
    pauseMs: (status.Last?.Pause ?? Number.NaN) / 1e6,
    addedMB: (await megabytesOf(db.at("repository"))) - sizeBefore,
    resticCpuSeconds: await cpuSecondsOf(process.pid, () => restic("plain", "backup", volume)),
  });
}

// A stall is the main thread's CPU time while one ping waits. Unlike the wait itself, it ignores the machine's load.
async function measureLeader(title: string, work: () => Promise<unknown>): Promise<void> {
  const threadMs = () =>
    Number.parseInt(readFileSync(`/proc/${daemon.pid}/schedstat`, "utf8"), 10) / 1e6;
  const measured = cpuSecondsOf(daemon.pid, work);
  let [longestStallMs, cpuSeconds]: [number, number | undefined] = [0, undefined];
  while (cpuSeconds === undefined) {
    const beforeMs = threadMs();
    cpuSeconds = await Promise.race([measured, sleep(20, undefined)]);
    await daemon.api("GET", "/_ping");
    longestStallMs = Math.max(longestStallMs, threadMs() - beforeMs);
  }
  const residentKiB = /VmRSS:\s*(\d+)/.exec(
    readFileSync(`/proc/${daemon.pid}/status`, "utf8"),
  )?.[1];
  print(title, { cpuSeconds, longestStallMs, skepdMiB: Number(residentKiB) / 1024 });
}

async function restic(repository: string, ...args: string[]): Promise<string> {
  const flags = [
    "-q",
    "-r",
    db.at(repository),
    "-p",
    db.at("password"),
    "--cache-dir",
    db.at("cache"),
  ];
  return (await runCommand("restic", [...flags, ...args], { timeoutMs })).stdout;
}
