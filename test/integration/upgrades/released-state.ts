import assert from "node:assert/strict";
import { copyFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { runCommand } from "../../../src/base/command.ts";
import { addressOf } from "../../../src/base/ip.ts";
import { shiftedClock } from "../../support/cluster/shifted-clock.ts";
import { failed, keepLogs, nodesOf, serviceOf, skep } from "../../support/cluster/test-cluster.ts";
import { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestHost, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { writeFiles } from "../../support/folders.ts";
import { buildTestImage } from "../../support/images/test-image.ts";
import {
  checkArchive,
  checkRestoreIsPlanned,
  leasesOf,
} from "../../support/released/released-archive.ts";
import {
  checkDepot,
  checkResolverState,
  releasedStock,
} from "../../support/released/released-depot.ts";
import { checkForum, checkSilenceAndStaleCopy } from "../../support/released/released-forum.ts";
import {
  checkLedger,
  checkPast,
  checkUsersAndVariables,
} from "../../support/released/released-ledger.ts";
import { checkWiki, floatingIp, wikiOn } from "../../support/released/released-project.ts";
import {
  checkSite,
  releasedRepository,
  repositoryPassword,
  untilNotes,
  untilServed,
} from "../../support/released/released-site.ts";
import { releasedFolder } from "../../support/testdata.ts";
import { until } from "../../support/until.ts";

// The daemons of each version have written a folder of test/released (test/support/released/make-released-state.ts). The hosts
// must have the same addresses as then: the manager the first one and the worker the second.

/**
 * The first versions had no builds, autoscaling or encrypted networks. 0.3.0 added the site, 0.4.0 the wiki, 0.5.0 the
 * ledger, 0.6.0 the forum, 0.7.0 the depot, and 0.8.0 the archive.
 */
function contentOf(version: string) {
  const isFirst = ["9b044b9", "5997d44"].includes(version);
  const hasSite = !isFirst && version !== "9787e61";
  const hasWiki = hasSite && version !== "7687929";
  const hasLedger = hasWiki && version !== "09fdd86e";
  const hasForum = hasLedger && version !== "cf816ad1";
  const hasDepot = hasForum && version !== "2afce078";
  const hasArchive = hasDepot && version !== "763b1fcc";
  return { isFirst, hasSite, hasWiki, hasLedger, hasForum, hasDepot, hasArchive };
}

/** `version` is the name of a folder in test/released. */
export function describeReleasedState(version: string): void {
  describe(`the state of version ${version}`, function () {
    this.timeout(300_000);
    const folder = join(releasedFolder, version);
    const { isFirst, hasSite, hasWiki, hasLedger, hasForum, hasDepot, hasArchive } =
      contentOf(version);
    const repository = join(folder, "repository.tar.xz");
    /** Gives a daemon its own view of the folder in which the state expects the repository. */
    let prefix: string[] = [];
    let network: TestNetwork;

    beforeEach(async () => {
      network = await createHosts(2);
      if (!hasSite) return;
      const parent = join(must(network.hosts[0], "a host").stateDir, "backups");
      const copy = join(parent, basename(releasedRepository));
      mkdirSync(copy, { recursive: true });
      await runCommand("tar", ["-C", copy, "-xJf", repository]);
      writeFiles(join(parent, basename(releasedStock)), { "first/item": "" });
      const script = `mount --bind "$0" ${dirname(releasedRepository)} && exec "$@"`;
      prefix = ["unshare", "--mount", "--propagation=slave", "sh", "-c", script, parent];
    });

    afterEach(async () => {
      keepLogs(network?.hosts.map((host) => new TestDaemon(host)) ?? []);
      await network?.destroy();
    });

    it("is a working cluster with its services, secrets, containers and volumes", async () => {
      const [manager, worker] = await openAll(network.hosts, ["manager", "worker"]);
      await untilBothReady(must(manager, "the manager"));
      await checkCluster(must(manager, "the manager"), version);
      await checkNode(must(worker, "the worker"));
      await untilWebRuns(must(manager, "the manager"));
      if (!isFirst) await checkVolume(must(manager, "the manager"), must(worker, "the worker"));
      if (hasSite) await checkSite(must(manager, "the manager"), join(folder, "site-root.pem"));
      if (!hasWiki) return;
      await untilServed(
        must(worker, "the worker"),
        join(folder, "site-root.pem"),
        "one",
        floatingIp,
      );
      await checkWiki(wikiOn(must(manager, "the manager")));
      if (!hasLedger) return;
      await checkLedger(must(manager, "the manager"));
      if (hasForum) await checkForum(must(manager, "the manager"));
    });

    if (hasDepot) {
      it("has its inputs, locations, histories of specs and the resolver's names", async () => {
        checkResolverState(join(folder, "resolver.json"));
        const [manager] = await openAll(network.hosts, ["manager", "worker"]);
        await untilBothReady(must(manager, "the manager"));
        await checkDepot(must(manager, "the manager"), hasArchive);
      });
    }

    if (hasArchive) {
      it("has its revisions, lease and the backups of its database", async () => {
        const manager = await unpack(must(network.hosts[0], "a host"), "manager");
        const worker = await unpack(must(network.hosts[1], "a host"), "worker");
        const leased = () => leasesOf(worker).map(({ name }) => name);
        assert.deepEqual(leased(), ["archive_rows"]);
        await Promise.all([manager.start(prefix), worker.start(prefix)]);
        await untilBothReady(manager);
        await checkArchive(manager);
        await until("a lease of the restored copy", 60_000, () =>
          leased().includes("archive_rows"),
        );
      });

      it("plans the restore of its database if the worker stays off", async () => {
        setClocksBack();
        await must(network.hosts[1], "a host").die();
        const [manager] = await openAll(network.hosts.slice(0, 1), ["manager"]);
        await checkRestoreIsPlanned(must(manager, "the manager"));
      });
    }

    if (hasLedger) {
      it("has its history and all else that expires, on the day when it was saved", async () => {
        setClocksBack();
        const manager = must(
          (await openAll(network.hosts, ["manager", "worker"]))[0],
          "the manager",
        );
        await untilBothReady(manager);
        if (hasForum) await checkSilenceAndStaleCopy(manager);
        await checkLedger(manager);
        await checkPast(manager, JSON.parse(readFileSync(join(folder, "past.json"), "utf8")));
      });
    }

    it("can be a locked manager, which its unlock key unlocks", async () => {
      const [manager] = await openAll(network.hosts.slice(0, 1), ["locked-manager"]);
      const daemon = must(manager, "the manager");
      assert.match(failed("node ls", await daemon.skep("node", "ls")), /encrypted|locked/i);
      const key = readFileSync(join(folder, "unlock.key"), "utf8");
      const answer = await daemon.api("POST", "/swarm/unlock", { UnlockKey: key.trim() });
      assert.equal(answer.status, 200, JSON.stringify(answer.body));
      await until("a leader", 30_000, async () => (await daemon.skep("node", "ls")).exitCode === 0);
      await checkCluster(daemon, version);
    });

    it("can be a backup, which can be restored", async () => {
      const daemon = new TestDaemon(must(network.hosts[0], "a host"));
      await daemon.start(prefix);
      const key = join(daemon.host.stateDir, "cluster.key");
      copyFileSync(join(folder, "cluster.key"), key);
      const address = ["--advertise-addr", daemon.host.ip];
      const restore = ["swarm", "restore", join(folder, "cluster.backup"), "--key-file", key];
      await skep(daemon, ...restore, ...address);
      await checkCluster(daemon, version);
    });

    if (hasSite) {
      it("can be a repository, from which the swarm and its volumes return", async () => {
        const daemon = new TestDaemon(must(network.hosts[0], "a host"));
        await daemon.start(prefix);
        const file = join(daemon.host.stateDir, "input");
        writeFileSync(file, await buildTestImage({ tag: "released:1", cmd: ["sleep", "1000000"] }));
        await skep(daemon, "image", "load", "-i", file);
        writeFileSync(file, repositoryPassword);
        const source = ["--repository", releasedRepository, "--password-file", file];
        await skep(
          daemon,
          "swarm",
          "restore",
          ...source,
          "--remove-old-nodes",
          "--advertise-addr",
          daemon.host.ip,
        );
        await checkCluster(daemon, version);
        // This machine's busybox may give the image another digest than it had.
        await skep(
          daemon,
          "service",
          "update",
          "-d",
          "--no-resolve-image",
          "--image",
          "released:1",
          "site_notes",
        );
        await skep(daemon, "volume", "restore", "site_notes");
        await untilNotes(daemon, "moved\nsaved\n");
      });
    }

    function setClocksBack(): void {
      const savedAtMs = Date.parse(readFileSync(join(folder, "saved-at"), "utf8").trim());
      const clock = shiftedClock(must(network.hosts[0], "a host"), savedAtMs - Date.now());
      prefix = [...prefix, ...clock.prefix];
    }

    async function openAll(hosts: readonly TestHost[], archives: readonly string[]) {
      const daemons = await Promise.all(
        hosts.map((host, index) => unpack(host, must(archives[index], "an archive"))),
      );
      await Promise.all(daemons.map((daemon) => daemon.start(prefix)));
      return daemons;
    }

    async function unpack(host: TestHost, name: string): Promise<TestDaemon> {
      const data = join(host.stateDir, "d");
      mkdirSync(data, { recursive: true });
      const archive = join(folder, `${name}.tar.xz`);
      await runCommand("tar", ["-C", data, "--xattrs", "--xattrs-include=*", "-xJf", archive]);
      moveRecords(data);
      // The stored build cache would be collected for its age.
      return new TestDaemon(host, "skepd", ["--gc-age=0"]);
    }
  });
}

async function untilBothReady(manager: TestDaemon): Promise<void> {
  await until("both nodes ready", 60_000, async () => {
    const nodes = await nodesOf(manager).catch(() => []);
    return nodes.filter(({ Status }) => Status.State === "ready").length === 2;
  });
}

async function untilWebRuns(manager: TestDaemon): Promise<void> {
  let tasks = "";
  await until("two tasks of the service run", 60_000, async () => {
    const format = "{{.CurrentState}} {{.DesiredState}}: {{.Error}}";
    tasks = await skep(manager, "service", "ps", "--no-trunc", "web", "--format", format);
    return tasks.match(/^Running .* Running:/gm)?.length === 2;
  }).catch((error: Error) => assert.fail(`${error.message}; its tasks:\n${tasks}`));
}

/** Records of containers and volumes contain the path of the data root, which must therefore be the same as then. */
function moveRecords(data: string): void {
  for (const name of readdirSync(data, { recursive: true, encoding: "utf8" })) {
    const path = join(data, name);
    if (!/^(containers|volumes)\/.*\.json$/.test(name)) continue;
    const text = readFileSync(path, "utf8");
    writeFileSync(path, text.replace(/\/tmp\/skt\w+-h\d+\/d\b/g, data));
  }
}

async function checkCluster(manager: TestDaemon, version: string): Promise<void> {
  const { isFirst, hasSite, hasWiki, hasLedger, hasForum, hasDepot, hasArchive } =
    contentOf(version);
  const list = async (...args: string[]) =>
    (await skep(manager, ...args)).trim().split("\n").sort();
  assert.deepEqual(await list("service", "ls", "--format", "{{.Name}} {{.Mode}}"), [
    "agent global",
    ...(hasForum ? ["album_photos replicated"] : []),
    ...(hasArchive ? ["archive_db replicated"] : []),
    ...(isFirst ? [] : ["db replicated"]),
    ...(hasDepot ? ["depot_built replicated", "depot_skipped replicated"] : []),
    ...(hasForum ? ["forum_app replicated"] : []),
    ...(hasLedger ? ["ledger_db replicated"] : []),
    ...(hasDepot ? ["retried replicated"] : []),
    ...(isFirst ? [] : ["scaled replicated"]),
    ...(hasSite ? ["site_notes replicated", "site_web replicated"] : []),
    ...(hasDepot ? ["stock_shelf replicated"] : []),
    "web replicated",
    ...(hasWiki ? ["app", "db", "editor"].map((name) => `wiki_${name} replicated`) : []),
    ...(hasWiki ? ["wiki_report replicated job"] : []),
  ]);
  if (hasLedger) await checkUsersAndVariables(manager);
  if (hasWiki) {
    const option = ["network", "inspect", "--format", "{{.Options.encrypted}}", "back"];
    assert.deepEqual(await list(...option), ["swarm"]);
    assert.ok((await skep(manager, "swarm", "address", "ls")).includes(floatingIp));
  }
  if (!isFirst) {
    const policy = '{{index .Spec.Labels "skep.autoscale"}}';
    assert.match(await skep(manager, "service", "inspect", "--format", policy, "scaled"), /max=3/);
    const options = await list("network", "inspect", "--format", "{{json .Options}}", "secure");
    assert.match(String(options), /"encrypted"/);
  }
  const secrets = await list("secret", "ls", "--format", "{{.Name}}");
  const ofFiles = secrets.filter((name) => /^(wiki|ledger|forum)_/.test(name));
  assert.equal(
    ofFiles.length,
    (hasWiki ? 4 : 0) + (hasLedger ? 1 : 0) + (hasForum ? 1 : 0),
    "one for each path whose files travel",
  );
  assert.deepEqual(
    secrets.filter((name) => !ofFiles.includes(name)),
    hasSite ? ["certificate", "password", "restic", "site_key"] : ["password"],
  );
  assert.deepEqual(await list("config", "ls", "--format", "{{.Name}}"), ["settings"]);
  const web =
    "{{json .Spec.TaskTemplate.ContainerSpec.Env}} {{(index .Endpoint.Ports 0).PublishedPort}}";
  assert.deepEqual(await list("service", "inspect", "--format", web, "web"), [
    '["COLOUR=green"] 8080',
  ]);
  const back = "{{.Labels.tier}} {{.Attachable}}";
  assert.deepEqual(await list("network", "inspect", "--format", back, "back"), ["back true"]);
  const config = "{{json .Spec.Data}}";
  const data = await list("config", "inspect", "--format", config, "settings");
  assert.equal(
    Buffer.from(String(JSON.parse(data[0] ?? "")), "base64").toString(),
    "released config",
  );
}

/** The service db has a volume and a built image, and reaches the service scaled over the encrypted network. */
async function checkVolume(manager: TestDaemon, worker: TestDaemon): Promise<void> {
  const { Endpoint } = await serviceOf(manager, "scaled");
  const vip = addressOf(must(Endpoint?.VirtualIPs?.[0]?.Addr, "the virtual IP"));
  const script = `cat /rows/count; printf 'GET / HTTP/1.0\\r\\n\\r\\n' | nc -w 3 ${vip} 80 | grep built`;
  const read = ["service", "exec", "db", "sh", "-c", script];
  const output = () =>
    until("an answer", 60_000, () => skep(manager, ...read).catch(() => ""), 500);
  assert.equal(await output(), "42\nbuilt\n");
  // The worker has built that image, so it keeps its right to define tags.
  const trust = ["node", "inspect", "--format", '{{index .Spec.Labels "skep.image-tags"}}', "h2"];
  assert.equal((await skep(manager, ...trust)).trim(), "trust");
  const volumes = ["volume", "ls", "--cluster", "--format", "{{.Name}} {{.Node}}"];
  assert.match(await skep(manager, ...volumes), /^rows h2$/m);
  // The manager has fewer tasks, so it would get a task that nothing keeps on the worker.
  await skep(manager, "service", "update", "--force", "db");
  assert.equal(await output(), "42\nbuilt\n");
  assert.match(await skep(worker, "ps"), /db\.1\./);
}

async function checkNode(worker: TestDaemon): Promise<void> {
  const docker = async (...args: string[]): Promise<string> => {
    const { exitCode, stdout, stderr } = await worker.docker(...args);
    assert.equal(exitCode, 0, `docker ${args.join(" ")}: ${stderr}`);
    return stdout.trim();
  };
  const read = ["exec", "keeper", "sh", "-c", "cat /data/file /root/file; hostname"];
  await until("the container runs again", 30_000, async () => {
    return (await worker.docker("exec", "keeper", "true")).exitCode === 0;
  });
  assert.equal(await docker(...read), "kept\nwritten\nkeeper");
  const state = ["inspect", "-f", "{{.State.Status}}", "never-started"];
  assert.equal(await docker(...state), "created");
  assert.equal(await docker("volume", "inspect", "-f", "{{.Labels.kind}}", "data"), "data");
  const subnet = ["network", "inspect", "-f", "{{(index .IPAM.Config 0).Subnet}}", "yard"];
  assert.equal(await docker(...subnet), "192.168.77.0/24");
  assert.match(
    await docker("image", "ls", "--format", "{{.Repository}}:{{.Tag}}"),
    /^released:1$/m,
  );
}
