import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { runCommand } from "../../../src/base/command.ts";
import { docker, joinSwarm, skep, TestCluster } from "../cluster/test-cluster.ts";
import { projectRoot } from "../cluster/test-daemon.ts";
import { buildTestImage } from "../images/test-image.ts";
import { until } from "../until.ts";
import type * as Interfaces from "./interfaces.ts";
import { makeArchive } from "./released-archive.ts";
import { makeDepot, releasedStock, saveResolverState } from "./released-depot.ts";
import { makeForum, releasedDisk } from "./released-forum.ts";
import { makeLedger, readPast } from "./released-ledger.ts";
import { floatingIp, makeWiki, wikiOn } from "./released-project.ts";
import { makeSite, releasedRepository } from "./released-site.ts";
import { storedFieldsOf } from "./stored-fields.ts";

// Creates a cluster and saves its state folders for test/released. BUILD is a built checkout of the release, by default
// this one. Write the folder's stack.yml first, then run this as root:
//   node dist/test/support/released/make-released-state.js test/released/COMMIT [BUILD]
// The certificates are valid for ten years, since the folders could not be opened after the usual 90 days.

const folder = resolve(must(process.argv[2], "the folder to write to"));
const build = resolve(process.argv[3] ?? projectRoot);
const ofBuild: typeof Interfaces = await import(
  join(build, "dist/test/support/released/interfaces.js")
);
const interfaces = await ofBuild.interfacesOfThisVersion();
writeFileSync(join(folder, "interfaces.json"), `${JSON.stringify(interfaces, undefined, 2)}\n`);
const { schema }: { schema: string } = await import(join(build, "dist/src/gen/schema.js"));
writeFileSync(join(folder, "stored-fields.json"), JSON.stringify(storedFieldsOf(schema)));
mkdirSync(releasedRepository);
mkdirSync(releasedDisk);
mkdirSync(releasedStock);
const cluster = await TestCluster.create({ managers: 0, spares: 2, build });
try {
  await runCommand("mount", ["--bind", releasedDisk, releasedDisk]);
  const [manager, worker] = cluster.spares;
  await make(must(manager, "the manager"), must(worker, "the worker"));
} finally {
  await cluster.destroy();
  rmSync(releasedRepository, { recursive: true });
  rmSync(releasedStock, { recursive: true });
  await runCommand("umount", [releasedDisk]);
  rmSync(releasedDisk, { recursive: true });
}

type Daemon = TestCluster["first"];

async function make(manager: Daemon, worker: Daemon): Promise<void> {
  const image = join(worker.host.stateDir, "image.tar");
  writeFileSync(image, await buildTestImage({ tag: "released:1", cmd: ["sleep", "1000000"] }));
  await skep(worker, "image", "load", "-i", image);
  const init = ["swarm", "init", "--cert-expiry", "87600h", "--advertise-addr", manager.host.ip];
  await skep(manager, ...init);
  // Frequent snapshots ensure that the folder has one besides the log.
  await skep(manager, "swarm", "update", "--snapshot-interval", "5");
  await joinSwarm(worker, "worker", manager);
  await skep(manager, "node", "update", "--label-add", "skep.image-tags=trust", "h2");
  const odd = ["-c", join(folder, "stack.yml"), "--resolve-image", "never", "--detach"];
  await skep(manager, "stack", "deploy", ...odd, "odd");
  await skep(manager, "stack", "rm", "odd");
  await makeClusterObjects(manager);
  await makeNodeObjects(worker);
  await makeStatefulService(manager, worker);
  // Early, because the leader records repeated failures with a delay, and `readPast` must find them all.
  await makeDepot(manager);
  writeFileSync(join(folder, "site-root.pem"), await makeSite(manager, releasedRepository));
  await makeWiki(wikiOn(manager));
  await makeForum(manager);
  await makeArchive(manager, worker);
  await makeLedger(manager);
  await skep(manager, "swarm", "update", "--encrypted");
  await skep(manager, "swarm", "address", "add", floatingIp);
  await skep(manager, "swarm", "repository", "backup");
  await until("two running tasks", 30_000, async () => {
    return (await cluster.containersOf("web", [worker])).length === 2;
  });
  writeFileSync(join(folder, "past.json"), `${JSON.stringify(await readPast(manager))}\n`);
  const [backup, key] = [join(folder, "cluster.backup"), join(folder, "cluster.key")];
  for (const file of [backup, key]) rmSync(file, { force: true }); // The command overwrites nothing.
  await skep(manager, "swarm", "backup", backup, "--key-file", key);
  await saveResolverState(worker, join(folder, "resolver.json"));
  await worker.stop();
  await worker.host.die();
  await pack(worker, "worker");
  await manager.stop();
  await pack(manager, "manager");
  await runCommand("tar", [
    "-C",
    releasedRepository,
    "--exclude=locks/*",
    "-cJf",
    join(folder, "repository.tar.xz"),
    ".",
  ]);
  await manager.start();
  const locked = await until("autolock", 10_000, async () => {
    const { exitCode, stdout } = await manager.skep("swarm", "update", "--autolock");
    return exitCode === 0 ? stdout : undefined;
  });
  writeFileSync(join(folder, "unlock.key"), must(/SWMKEY-\S+/.exec(locked)?.[0], "the unlock key"));
  await manager.stop();
  await pack(manager, "locked-manager");
  writeFileSync(join(folder, "saved-at"), `${new Date().toISOString()}\n`);
}

async function pack({ host }: Daemon, name: string): Promise<void> {
  const keep = ["--numeric-owner", "--xattrs", "--xattrs-include=*", "--one-file-system"];
  const archive = join(folder, `${name}.tar.xz`);
  const args = ["-C", join(host.stateDir, "d"), ...keep, "-cJf", archive, "."];
  await runCommand("tar", args, { timeoutMs: 60_000 });
}

async function makeClusterObjects(manager: Daemon): Promise<void> {
  const { stateDir } = manager.host;
  writeFileSync(join(stateDir, "password"), "released secret");
  writeFileSync(join(stateDir, "settings"), "released config");
  await skep(manager, "secret", "create", "password", join(stateDir, "password"));
  await skep(manager, "config", "create", "settings", join(stateDir, "settings"));
  await skep(manager, "network", "create", "--attachable", "--label", "tier=back", "back");
  const placed = ["--constraint", "node.role==worker", "--network", "back", "-p", "8080:80"];
  const files = ["--secret", "password", "--config", "settings"];
  const web = ["--name", "web", "--replicas", "2", "--env", "COLOUR=green", ...placed, ...files];
  await skep(manager, "service", "create", "-d", ...web, "released:1");
  const every = ["--mode", "global", "--constraint", "node.labels.zone==nowhere"];
  await skep(manager, "service", "create", "-d", "--name", "agent", ...every, "released:1");
}

/** An autoscaled service, and one with a volume and a built image, both on an encrypted network. */
async function makeStatefulService(manager: Daemon, worker: Daemon): Promise<void> {
  const context = join(worker.host.stateDir, "context");
  mkdirSync(context);
  writeFileSync(join(context, "Dockerfile"), "FROM released:1\nRUN echo built > /www/index.html\n");
  await skep(worker, "build", "-t", "built:1", context);
  await skep(manager, "network", "create", "--opt", "encrypted", "secure");
  const create = ["service", "create", "--network", "secure"];
  // The service has no constraint, so only its volume can keep it on the worker later.
  await skep(manager, "node", "update", "--availability", "pause", "h1");
  await skep(manager, ...create, "--name", "db", "--mount", "src=rows,dst=/rows", "built:1");
  await skep(manager, "node", "update", "--availability", "active", "h1");
  const [db] = await cluster.containersOf("db", [worker]);
  await docker(worker, "exec", must(db, "the task").id, "sh", "-c", "echo 42 > /rows/count");
  const scaled = ["--autoscale", "min=1,max=3,cpu=70", "--constraint", "node.role==manager"];
  const serve = ["built:1", "httpd", "-f", "-h", "/www"];
  await skep(manager, ...create, "--name", "scaled", ...scaled, ...serve);
}

async function makeNodeObjects(worker: Daemon): Promise<void> {
  await docker(worker, "volume", "create", "--label", "kind=data", "data");
  await docker(worker, "network", "create", "--subnet", "192.168.77.0/24", "yard");
  const options = ["--restart", "always", "--network", "yard", "--hostname", "keeper"];
  await docker(
    worker,
    "run",
    "-d",
    "--name",
    "keeper",
    "-v",
    "data:/data",
    ...options,
    "released:1",
  );
  await docker(
    worker,
    "exec",
    "keeper",
    "sh",
    "-c",
    "echo kept > /data/file; echo written > /root/file",
  );
  await docker(worker, "create", "--name", "never-started", "released:1");
}
