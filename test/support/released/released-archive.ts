import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { HeldLease } from "../../../src/platform/backups/worker/leases/lease-rules.ts";
import { operator } from "../cluster/operator.ts";
import { skep } from "../cluster/test-cluster.ts";
import type { TestDaemon } from "../cluster/test-daemon.ts";
import { DeployProject } from "../projects/deploy-project.ts";
import { until } from "../until.ts";

// The stack "archive" has what versions store from 0.8.0 on: revisions, the class of a database, a lease, and a backup
// with its manifest and its baseline. The nodes also store the manager's epochs.

const waitMs = 120_000;

const archive = (edition: number) => ({
  "compose.yaml": `
x-skep-backup: { schedule: "0 0 29 2 *", restore-after: 30m, max-loss: 2h }
services:
  db:
    image: released:1
    environment: { EDITION: "${edition}" }
    volumes: [rows:/rows]
    stop_grace_period: 0s
    deploy: { labels: { skep.database: "true" }, update_config: { monitor: 1s } }
volumes:
  rows:
`,
});

/** Deploys three revisions on the worker h2, and backs the volume up before its last line. */
export async function makeArchive(manager: TestDaemon, worker: TestDaemon): Promise<void> {
  const { command } = operator(manager, "skep", "");
  await command("node update --availability pause h1");
  for (const edition of [1, 2, 3]) {
    const { folder } = new DeployProject(manager, "archive", archive(edition));
    await command(`deploy --resolve-image never -f ${join(folder, "compose.yaml")}`);
  }
  await command("node update --availability active h1");
  await inTask(manager, "echo saved > all; ln all link; chown 7:8 all; chmod 640 all");
  await until("the lease", waitMs, () => leasesOf(worker).length > 0);
  await command("volume backup archive_rows");
  await inTask(manager, "echo last >> all");
}

/** Checks the revisions, the class, and that both the stored backup and one that follows it can be restored. */
export async function checkArchive(manager: TestDaemon): Promise<void> {
  const { command, run, history } = operator(manager, "skep", "archive_db");
  const untilRows = (want: string) => {
    const read = () => inTask(manager, "stat -c '%u:%g %a %h' all; cat link").catch(String);
    const isWanted = async () => (await read()) === `7:8 640 2\n${want}`;
    return until(`the rows ${JSON.stringify(want)}`, waitMs, isWanted, 1_000);
  };
  await untilRows("saved\nlast\n");
  assert.equal(await history(), "3 completed, 2 completed, 1 completed");
  assert.match(await run("inspect --pretty NAME"), /^Database:/m);
  await run("rollback -q --to 1 NAME");
  assert.equal(await inTask(manager, "echo $EDITION"), "1\n");

  await command("volume restore archive_rows");
  await untilRows("saved\n");
  await inTask(manager, "echo later >> all");
  await command("volume backup archive_rows");
  await inTask(manager, "echo lost >> all");
  await command("volume restore archive_rows");
  await untilRows("saved\nlater\n");
}

/** Only the stored lease and the stored instant of the backup allow this. The worker must be off. */
export async function checkRestoreIsPlanned(manager: TestDaemon): Promise<void> {
  const outlook = async () => {
    const { stdout } = await manager.skep("status");
    // The outage of its service also names the volume, and the problems of other volumes may follow that.
    const own =
      /volume archive_rows is on node h2(?:(?!volume \S+ is on node).)*?(Skep will [^\n]*)/s;
    const text = own.exec(stdout)?.[1];
    // The node is named once the scheduler's next pass has reserved it.
    return text?.startsWith("Skep will restore it,") ? undefined : text;
  };
  assert.match(
    await until("the outlook", waitMs, outlook, 1_000),
    /^Skep will restore it on node h1/,
  );
}

/** The leases in the node's file. */
export function leasesOf({ host }: TestDaemon): readonly HeldLease[] {
  const file = join(host.stateDir, "d/swarm/worker/leases.json");
  return existsSync(file) ? JSON.parse(readFileSync(file, "utf8")).leases : [];
}

function inTask(manager: TestDaemon, script: string): Promise<string> {
  return skep(manager, "service", "exec", "archive_db", "sh", "-c", `cd /rows; ${script}`);
}
