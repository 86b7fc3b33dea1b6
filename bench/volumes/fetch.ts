// Fetches one file of 1 MB from the backups of a small and of a large volume.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { skep, TestCluster } from "../../test/support/cluster/test-cluster.ts";

const wanted = randomBytes(500_000).toString("hex");
const cluster = await TestCluster.create({ managers: 1, images: [{}] });
const { first } = cluster;
const at = (path: string) => join(first.host.stateDir, path);
const run = (line: string) => skep(first, ...line.split(" "));

try {
  writeFileSync(at("password"), "password");
  await run(`secret create restic ${at("password")}`);
  await run(
    "service create --no-resolve-image --update-monitor=1s --mount=src=data,dst=/data skep-test sleep 9999",
  );
  await run(`swarm repository set ${at("backups")} --password-secret=restic`);
  await run("swarm repository backup");
  writeFileSync(at("d/volumes/data/_data/wanted"), wanted);
  const rows = [];
  for (const files of [0, 4_000]) {
    for (let index = 0; index < files; index += 1) {
      const folder = at(`d/volumes/data/_data/${index % 100}`);
      mkdirSync(folder, { recursive: true });
      writeFileSync(join(folder, `${index}`), randomBytes(50_000));
    }
    await run("volume backup data");
    for (let round = 0; round < 2; round += 1)
      rows.push({ volumeMB: 1 + files / 20, ...(await measure()) });
  }
  console.table(rows);
} finally {
  await cluster.destroy();
}

// The kernel adds the CPU time and the reads of ended children to those of the daemon.
async function measure() {
  const counter = (file: string, name: string) =>
    Number(new RegExp(`${name}:\\s*(\\d+)`).exec(readProc(file))?.[1] ?? 0);
  const ticks = () =>
    readProc(`${first.pid}/stat`)
      .split(" ")
      .slice(13, 17)
      .reduce((sum, one) => sum + Number(one), 0);
  const readBytes = () => counter(`${first.pid}/io`, "rchar");
  const before = { ms: performance.now(), ticks: ticks(), bytes: readBytes() };
  let [skepdKiB, resticKiB] = [0, 0];
  const sampler = setInterval(() => {
    const children = readProc(`${first.pid}/task/${first.pid}/children`).split(" ");
    resticKiB = Math.max(resticKiB, ...children.map((pid) => counter(`${pid}/status`, "VmHWM")));
    skepdKiB = Math.max(skepdKiB, counter(`${first.pid}/status`, "VmRSS"));
  }, 20);
  assert.equal(
    await run("volume fetch data wanted -").finally(() => clearInterval(sampler)),
    wanted,
  );
  return {
    seconds: Math.round((performance.now() - before.ms) / 100) / 10,
    cpuSeconds: (ticks() - before.ticks) / 100,
    readMB: Math.round((readBytes() - before.bytes) / 1e5) / 10,
    skepdMiB: Math.round(skepdKiB / 1024),
    resticMiB: Math.round(resticKiB / 1024),
  };
}

function readProc(path: string): string {
  try {
    return readFileSync(`/proc/${path}`, "utf8");
  } catch {
    return ""; // The process has ended.
  }
}
