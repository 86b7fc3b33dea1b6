import assert from "node:assert/strict";
import { join } from "node:path";
import type { ProblemsJson } from "../../../src/api/wire/problem.ts";
import { must } from "../../../src/base/assert.ts";
import { getJson, skep } from "../cluster/test-cluster.ts";
import type { TestDaemon } from "../cluster/test-daemon.ts";
import { everyFile } from "../folders.ts";
import { DeployProject } from "../projects/deploy-project.ts";
import { until } from "../until.ts";

// The stacks "forum" and "album" have what versions store from 0.6.0 on: an imported env file, a silence, data that
// was set aside, and the records of a host path and its disk.

/** A mount point while the state is made. The tests that open the state leave it unmounted. */
export const releasedDisk = "/var/backups/skep-released-disk";

const waitMs = 120_000;
const forum = {
  "compose.yaml": `
name: forum
services:
  app:
    image: released:1
    env_file: app.env
    labels: { skep.overwrite: /app.conf }
    volumes: [./app.conf:/app.conf, posts:/posts]
    stop_grace_period: 0s
    deploy: { update_config: { monitor: 1s } }
volumes:
  posts:
`,
  "app.conf": "second\n",
};
const envFile = `# The order and the reference must survive.\nHOST=db\nURL=db://\${HOST}/forum\nPRICE='$5'\n`;
const album = {
  "compose.yaml": `
services:
  photos:
    image: released:1
    volumes: ["${releasedDisk}/photos:/photos"]
    stop_grace_period: 0s
`,
};

/** Deploys both stacks on the worker h2, and replaces a file and a volume that the forum's task has written. */
export async function makeForum(manager: TestDaemon): Promise<void> {
  const files = { ...forum, "app.conf": "first\n", "app.env": envFile };
  const project = new DeployProject(manager, "forum", files);
  await run(manager, "node update --availability pause h1");
  await deploy(new DeployProject(manager, "album", album));
  await deploy(project);
  await run(manager, "node update --availability active h1");
  await run(manager, `env import -p forum --as app.env ${join(project.folder, "app.env")}`);
  await inTask(manager, "echo edited > /app.conf; echo former > /posts/all");
  project.write(forum);
  await deploy(project);
  await run(manager, "volume use forum_posts h2 --empty");
  await inTask(manager, "echo present > /posts/all");
  await run(manager, "swarm silence forum --kind replicas --for 30d");
}

/** Checks what never expires: the env file, the replaced file, and the node and disk of the host path. */
export async function checkForum(manager: TestDaemon): Promise<void> {
  const read = () => inTask(manager, "cat /app.conf /posts/all; echo $URL $PRICE");
  assert.equal(await read(), "second\npresent\ndb://db/forum $5\n");
  const clone = new DeployProject(manager, "forum-clone", { ...forum, "app.env": "HOST=local\n" });
  assert.match(await deploy(clone), /^No changes/m);
  await run(manager, "env set -p forum HOST=replica");
  assert.equal(await read(), "second\npresent\ndb://replica/forum $5\n");

  const replaced = await findInVolumes(manager, /skep volume cp (forum\S+\.aside-\S+:\/)/);
  const copy = join(manager.host.stateDir, "replaced");
  await run(manager, `volume cp ${replaced} ${copy}`);
  assert.equal(everyFile(copy), "edited\n");

  const waiting = new RegExp(` h2 .*waiting for ${releasedDisk} to be mounted`);
  const isWaiting = async () =>
    waiting.test(await run(manager, "service ps --no-trunc album_photos"));
  await until("the album to wait for its disk", waitMs, isWaiting, 1_000);
}

/** Checks the silence and the volume's stale copy. Both expire, so the daemons need the date of the state. */
export async function checkSilenceAndStaleCopy(manager: TestDaemon): Promise<void> {
  const { Silences } = await getJson<ProblemsJson>(manager, "/swarm/problems");
  assert.deepEqual(
    Silences?.map(({ Kind, Name }) => `${Kind} ${Name}`),
    ["replicas forum"],
  );
  assert.equal(await inTask(manager, "cat /posts/all"), "present\n");
  const copyId = await findInVolumes(manager, /^volume forum_posts has the copy (\w+) on h2/m);
  await run(manager, `volume use forum_posts h2 --copy ${copyId}`);
  assert.equal(await inTask(manager, "cat /posts/all"), "former\n");
}

async function findInVolumes(manager: TestDaemon, pattern: RegExp): Promise<string> {
  const { stdout, stderr } = await manager.skep("volume", "ls", "--cluster");
  return must(pattern.exec(stdout + stderr)?.[1], `${pattern} in\n${stdout}${stderr}`);
}

function deploy({ daemon, folder }: DeployProject): Promise<string> {
  return run(daemon, `deploy --resolve-image never -f ${join(folder, "compose.yaml")}`);
}

function run(manager: TestDaemon, line: string): Promise<string> {
  return skep(manager, ...line.split(" "));
}

/** Retries until the task runs. */
async function inTask(manager: TestDaemon, script: string): Promise<string> {
  const attempt = async () => {
    const result = await manager.skep("service", "exec", "forum_app", "sh", "-c", script);
    return result.exitCode === 0 && result;
  };
  return (await until(`"${script}" in the forum`, waitMs, attempt, 1_000)).stdout;
}
