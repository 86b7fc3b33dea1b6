import assert from "node:assert/strict";
import { join } from "node:path";
import type { TimeSeriesResponseJson } from "../../../src/api/wire/history.ts";
import { getJson, skep } from "../cluster/test-cluster.ts";
import type { TestDaemon } from "../cluster/test-daemon.ts";
import { anSshKey } from "../fakes/ssh-keys.ts";
import { DeployProject } from "../projects/deploy-project.ts";
import { until } from "../until.ts";

// The stack "ledger" has what versions store from 0.5.0 on: variables, an env file, users, what a task keeps without a
// mount, and the history of all that. It needs the image that `makeWiki` builds.

const waitMs = 120_000;
const checkout = {
  "compose.yaml": `
services:
  db:
    image: with-volume:1
    env_file: db.env
    environment: { PASSWORD: $PASSWORD }
    volumes: [./state.txt:/state.txt]
    stop_grace_period: 0s
    deploy: { update_config: { monitor: 1s } }
`,
  "state.txt": "first\n",
};

/** What a version has answered about its past, by the path of the request. */
export type Past = Readonly<Record<string, unknown>>;

/** Stores the variables and users, deploys the stack, and writes to what its task keeps. */
export async function makeLedger(manager: TestDaemon): Promise<void> {
  const untracked = { "db.env": "REGION=north\n", "ann.pub": `${anSshKey(1)} laptop\n` };
  const project = new DeployProject(manager, "ledger", { ...checkout, ...untracked });
  await skep(manager, "user", "add", "ann", "--key", join(project.folder, "ann.pub"), "admin");
  await skep(manager, "user", "add", "ci", "deploy=ledger", "read");
  await skep(manager, "env", "set", "-p", "ledger", "PASSWORD=former-password");
  await deploy(project);
  await inTask(manager, "echo row > /rows/all; hostname > /rows/host; echo second >> /state.txt");
  await until("the home of the rows", waitMs, async () =>
    /ledger_db-rows/.test(await skep(manager, "volume", "ls", "--cluster")),
  );
  await skep(manager, "env", "set", "-p", "ledger", "PASSWORD=stored-password");
}

/** Checks the users and variables, which a backup of the swarm has too. */
export async function checkUsersAndVariables(manager: TestDaemon): Promise<void> {
  assert.match(
    await skep(manager, "user", "ls", "--format", "{{.Name}}: {{.Rights}}: {{.Keys}}"),
    /^ann: admin: SHA256:\S+ laptop\nci: deploy=ledger, read: \n$/,
  );
  const { Stored } = await getJson<{ Stored: object }>(manager, "/stacks/ledger/variables/values");
  assert.deepEqual(Stored, { PASSWORD: "stored-password" });
}

/** Checks what the task has kept, also after a deploy from a clean clone and after the change of a variable. */
export async function checkLedger(manager: TestDaemon): Promise<void> {
  const script = "cat /rows/all /state.txt; hostname | grep -cf /rows/host; echo $REGION $PASSWORD";
  const read = () => until("the task", waitMs, () => inTask(manager, script).catch(() => ""), 1000);
  assert.equal(await read(), "row\nfirst\nsecond\n1\nnorth stored-password\n");
  assert.match(await deploy(new DeployProject(manager, "clone", checkout)), /^No changes/m);
  await skep(manager, "env", "set", "-p", "ledger", "PASSWORD=later-password");
  assert.equal(await read(), "row\nfirst\nsecond\n1\nnorth later-password\n");
}

/** The journal and the curves up to now. It waits for later readings, after which these no longer change. */
export async function readPast(manager: TestDaemon): Promise<Past> {
  const end = Math.ceil(Date.now() / 10_000) * 10;
  const later = `/swarm/curves?since=${end}&until=${end + 600}`;
  const hasLater = async () =>
    (await getJson<TimeSeriesResponseJson>(manager, later)).Subjects.length > 0;
  await until("a later reading", waitMs, hasLater, 1_000);
  const past: Record<string, unknown> = {};
  for (const query of ["journal?", "curves?stack=ledger&", "curves?kind=node&"]) {
    const path = `/swarm/${query}since=${query === "journal?" ? 0 : end - 60}&until=${end}`;
    past[path] = await getJson(manager, path);
  }
  return past;
}

export async function checkPast(manager: TestDaemon, past: Past): Promise<void> {
  // The stored entries have the paths of fields, which are worded when they are read.
  const reworded = JSON.stringify(past)
    .replaceAll("Env[VERSION]; Args", "Env[VERSION]; command")
    .replaceAll("Env[VERSION]", "environment.VERSION")
    .replaceAll(/Labels\[([\w.-]+)\] set to \\"(\w+)\\"/g, "label $1 set to $2")
    .replaceAll(/(?<=[:;] )(Image|Availability|Role)(?= (set|from))/g, (name) => name.toLowerCase())
    .replaceAll(/(?<=[:;] )Replicas(?= from)/g, "deploy.replicas")
    .replaceAll("Raft.SnapshotInterval from", "--snapshot-interval from")
    .replaceAll(/task [0-9a-z]{25}(: task(?=:))?/g, "a task");
  for (const [path, answer] of Object.entries(JSON.parse(reworded)))
    assert.deepEqual(await getJson(manager, path), answer);
}

function deploy({ daemon, folder }: DeployProject): Promise<string> {
  const file = join(folder, "compose.yaml");
  return skep(daemon, "deploy", "--resolve-image", "never", "-p", "ledger", "-f", file);
}

function inTask(manager: TestDaemon, script: string): Promise<string> {
  return skep(manager, "service", "exec", "ledger_db", "sh", "-c", script);
}
