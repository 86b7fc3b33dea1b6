import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { VolumeBackupJson } from "../../../src/api/wire/volume-backup.ts";
import { must } from "../../../src/base/assert.ts";
import { findProgram } from "../../../src/runtime/find-program.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { failed, getJson, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { until } from "../../support/until.ts";

const stackFile = `services:
  db:
    image: ${scriptImage.tag}
    command: sh -c 'echo row >> /data/rows; exec sleep 1000'
    stop_signal: SIGKILL
    volumes: [db:/data]
    deploy: { placement: { constraints: [node.hostname==h1] } }
  notes:
    image: ${scriptImage.tag}
    command: sh -c 'echo note >> /data/notes; exec sleep 1000'
    stop_signal: SIGKILL
    volumes: [notes:/data]
    deploy: { placement: { constraints: [node.role==worker] } }
volumes:
  db: { labels: { skep.backup: "* * * * *", skep.backup.keep: "1" } }
  notes:
`;

// Each case continues with what the one before has left.
describe("a stack's volumes, from a manager that does not lead", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  let follower: TestDaemon;
  const run = (line: string) => skep(follower, ...line.split(" "));
  const refusal = async (line: string) => failed(line, await follower.skep(...line.split(" ")));
  const backups = () => getJson<VolumeBackupJson[]>(follower, "/swarm/volumes/shop_db/backups");

  before(async () => {
    cluster = await TestCluster.create({ managers: 2, workers: 1, images: [scriptImage] });
    const leader = await cluster.leader();
    follower = cluster.otherManager(leader);
    await restartWithout(must(cluster.workers[0], "a worker"), await findProgram("restic"));
    const folder = follower.host.stateDir;
    writeFileSync(join(folder, "compose.yml"), stackFile);
    writeFileSync(join(folder, "password"), "password");
    await run(`secret create restic ${folder}/password`);
    await run(`swarm repository set ${folder}/repository --password-secret=restic`);
    await run(`stack deploy -c ${folder}/compose.yml --resolve-image=never --detach=false shop`);
  });
  after(() => cluster?.destroy());

  it("are not backed up on a node without restic, and the error says how to get it", async () => {
    await until("the refusal", 60_000, async () =>
      /h3 has no restic.*apt install restic/.test(await refusal("volume backup shop_notes")),
    );
    assert.equal(await run("service exec shop_notes cat /data/notes"), "note\n");
  });

  it("are backed up by the schedule in the file, and kept as it says", async () => {
    const first = await until("a backup", 150_000, async () => (await backups())[0], 3_000);
    await run("volume backup shop_db");
    const isReplaced = async () => {
      const kept = await backups();
      return kept.length === 1 && kept[0]?.ID !== first.ID;
    };
    await until("only a later backup", 120_000, isReplaced, 1_000);
  });

  it("are removed and pruned only when no service names them", async () => {
    assert.match(await refusal("volume rm --cluster shop_notes"), /service shop_notes names it/);
    await run("volume prune --cluster --all --force");
    assert.equal(await run("volume ls --cluster -q"), "shop_db\nshop_notes\n");
    await run("stack rm --detach=false shop");
    await run("volume rm --cluster shop_notes");
    assert.match(await refusal("volume forget shop_db --yes"), /still exists, so its backups stay/);
    const isResting = async () => {
      await run("volume backup shop_db");
      return !(await run("volume backups shop_db")).match(/the next backup begins|is running/);
    };
    await until("the end of the schedule", 120_000, isResting, 1_000);
    const isEmpty = async () => {
      // A volume is not pruned during a backup.
      await run("volume prune --cluster --all --force");
      return (await run("volume ls --cluster -q")) === "";
    };
    await until("no volumes", 60_000, isEmpty, 1_000);
  });

  it("keep their backups until the user forgets them", async () => {
    assert.match(await refusal("volume forget shop_db"), /deletes [1-9] backups? .* --yes/);
    assert.match(await run("volume forget shop_db --yes"), /^Deleted [1-9] backup/);
    assert.deepEqual(await backups(), []);
  });
});

/** Hides a program from a daemon, in a mount namespace of its own. */
async function restartWithout(daemon: TestDaemon, program: string): Promise<void> {
  const hide = 'mount --bind /dev/null "$0" && exec "$@"';
  await daemon.stop();
  await daemon.start(["unshare", "--mount", "--propagation=slave", "sh", "-c", hide, program]);
}
