import assert from "node:assert/strict";
import type { ReleaseJson } from "../../../src/api/wire/release.ts";
import { runCommand } from "../../../src/base/command.ts";
import { getJson, httpGet, sorted, TestCluster } from "../../support/cluster/test-cluster.ts";
import { buildTestImage } from "../../support/images/test-image.ts";
import { TestRegistry } from "../../support/images/test-registry.ts";
import { DeployProject, serveCommand } from "../../support/projects/deploy-project.ts";

const compose = `
services:
  migrate:
    image: site-web
    command: [sh, /migrate.sh]
    deploy: { mode: replicated-job, restart_policy: { condition: none } }
  web:
    build: { context: web, args: [TOKEN=s3cret-argument] }
    command: ${serveCommand}
    ports: ["8080:80"]
    secrets: [{ source: key, target: /www/key }]
    depends_on:
      migrate: { condition: service_completed_successfully }
    deploy:
      update_config: { order: start-first, monitor: 1s }
      rollback_config: { monitor: 1s }
secrets:
  key: { file: key.txt }
`;
const dockerfile = "FROM skep-test\nCOPY migrate.sh /\nCOPY page /www/\n";

const allKeys = `
services:
  file:
    image: keys-named:1
    deploy: { replicas: 0 }
    build:
      dockerfile: other.Dockerfile
      target: wanted
      args: { WORD: given }
      labels: [kind=test]
      tags: [keys-also:1]
      extra_hosts: ["db.test:10.9.8.7"]
      network: none
      shm_size: 32m
      platforms: [linux/${process.arch === "x64" ? "amd64" : "arm64"}]
      no_cache: true
      secrets: [{ source: token, target: id }]
  inline:
    deploy: { replicas: 0 }
    build: { dockerfile_inline: "FROM skep-test\\nLABEL made=inline" }
secrets:
  token: { file: token.txt }
`;
const report =
  "$WORD $(cat /run/secrets/id) $(grep db.test /etc/hosts) $(ls /sys/class/net) $(grep -o 'size=32768k' /proc/mounts)";
const otherDockerfile = `FROM skep-test AS wanted
ARG WORD
RUN --mount=type=secret,id=id echo saw ${report}
FROM skep-test
RUN false
`;

describe("skep deploy", function () {
  this.timeout(240_000);
  let cluster: TestCluster;
  let site: DeployProject;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [{}] });
    site = new DeployProject(cluster.first, "site", {
      "compose.yaml": compose,
      "key.txt": "first-key",
      "web/Dockerfile": dockerfile,
      "web/migrate.sh": "echo migrated",
      "web/page": "one",
    });
  });
  after(async () => await cluster?.destroy());

  const get = (path: string) =>
    httpGet(cluster.first.host, `http://${cluster.first.host.ip}:8080/${path}`);
  const served = async () => [await get("page"), await get("key")];
  const taskIds = async () => sorted((await site.tasks()).map(({ ID }) => ID));

  it("builds, migrates and serves the project of a folder, and records its commit", async () => {
    const git = (...args: string[]) => runCommand("git", args, { cwd: site.folder });
    await git("init", "-q");
    await git("add", "web");
    await git(
      "-c",
      "user.name=test",
      "-c",
      "user.email=test@example.com",
      "commit",
      "-qm",
      "first",
    );
    const output = await site.skep("deploy");
    assert.match(
      output,
      /^site-web \| Step 1\/3[\s\S]*^\+ service site_web$[\s\S]*^Release 1 of stack site is serving/m,
    );
    assert.deepEqual(await served(), ["one", "first-key"]);
    const release = await getJson<ReleaseJson>(cluster.first, "/stacks/site/releases/1");
    assert.equal(release.GitCommit, (await git("rev-parse", "HEAD")).stdout.trim());
    assert.match(release.User, /^root@.* \(uid=0\)$/);
    assert.match(release.Compose ?? "", /service_completed_successfully/);
    assert.doesNotMatch(
      JSON.stringify(release),
      /first-key|Zmlyc3Qta2V5|s3cret-argument|BuildKey/i,
    );
  });

  it("restarts nothing without a change, even when the build cache is gone", async () => {
    const before = await taskIds();
    await cluster.first.api("POST", "/build/prune");
    assert.equal(await site.skep("deploy"), "No changes: release 1 of stack site is serving.\n");
    assert.deepEqual(await taskIds(), before);
  });

  it("has the documented exit codes for a wrong and for a missing file", async () => {
    site.write({ "wrong.yaml": "services: { web: { bild: web } }" });
    assert.match(await site.skep("deploy -f wrong.yaml", 1), /did you mean build/);
    assert.match(await site.skep("deploy -f missing.yaml", 125), /missing\.yaml/);
  });

  it("builds an image before the one that is based on it", async () => {
    const files = (word: string) => ({
      "compose.yaml": `
services:
  app:
    build: { dockerfile_inline: "FROM localhost:1/base\\nRUN cat /word" }
    deploy: { replicas: 0 }
  base:
    image: localhost:1/base
    build: { dockerfile_inline: "FROM skep-test\\nRUN echo ${word} > /word" }
    deploy: { replicas: 0 }
`,
    });
    const layered = new DeployProject(cluster.first, "layered", {});
    for (const word of ["one", "two"]) {
      layered.write(files(word));
      assert.match(await layered.skep("deploy --dry-run", 2), /layered-app would be built/);
      assert.match(await layered.skep("deploy"), new RegExp(`^layered-app . ${word}$`, "m"));
    }
    assert.match(await layered.skep("deploy --dry-run"), /No changes/);
  });

  it("changes nothing when a build fails, or in a dry run", async () => {
    const before = await taskIds();
    site.write({ "web/Dockerfile": `${dockerfile}RUN echo no compiler; exit 3\n` });
    assert.match(
      await site.skep("deploy -q", 1),
      /the build of web failed, so nothing was deployed[\s\S]*no compiler\n$/,
    );
    site.write({ "web/Dockerfile": dockerfile, "web/page": "two", "key.txt": "second-key" });
    assert.match(
      await site.skep("deploy --dry-run", 2),
      /site-web would be built[\s\S]*~ secret site_key[\s\S]*~ service site_web/,
    );
    assert.deepEqual(await taskIds(), before);
  });

  it("rolls out a changed line and a changed secret", async () => {
    const output = await site.skep("deploy");
    assert.match(output, /~ image: "site-web@sha256:\w{12}…" -> /);
    assert.deepEqual(await served(), ["two", "second-key"]);
    assert.match(
      await site.skep("stack diff site 1 2", 2),
      /~ secret site_key[\s\S]*~ service site_web/,
    );
  });

  it("stops at a failed migration, shows its log, and leaves the last release whole", async () => {
    const before = await site.images();
    site.write({ "web/migrate.sh": "echo no such table >&2; exit 1", "web/page": "three" });
    const output = await site.skep("deploy", 1);
    assert.match(
      output,
      /release 3 of stack site failed: job site_migrate failed.*\nits last log lines:\nno such table\n/,
    );
    assert.match(output, /release 2 is serving.\nGoing back does not undo a migration/);
    assert.deepEqual(await site.images(), before);
    assert.deepEqual(await served(), ["two", "second-key"]);
  });

  it("refuses a dry run while a deploy runs, which a rollback undoes", async () => {
    site.write({ "web/migrate.sh": "sleep 200" });
    await site.skep("deploy --detach");
    assert.match(
      await site.skep("deploy --dry-run", 1),
      /release 4 of stack site, by root@.*, is being deployed/,
    );
    assert.match(await site.skep("stack rollback"), /Undoing release 4/);
    assert.deepEqual(await served(), ["two", "second-key"]);
  });

  it("rolls back to the former image, which pruning has spared, keeps the secret, and runs no job", async () => {
    await site.skep("system prune --all --force");
    const jobs = async () =>
      sorted((await site.tasks()).filter((task) => task.JobIteration).map(({ ID }) => ID));
    const before = await jobs();
    assert.match(
      await site.skep("stack rollback"),
      /release 5 of stack site, a rollback to 1[\s\S]*not undo a migration/,
    );
    assert.deepEqual(await served(), ["one", "second-key"]);
    assert.deepEqual(await jobs(), before);
    assert.equal(new Set(Object.values(await site.images())).size, 1);
    const history = await site.skep("stack history --format {{.Number}}:{{.State}}");
    assert.equal(history, "5:serving\n4:failed\n3:failed\n2:deployed\n1:deployed\n");
  });

  it("applies the keys of a build, also for `stack deploy --build`", async () => {
    // Pruning has removed the base.
    await cluster.first.api("POST", "/images/load", await buildTestImage());
    const keys = new DeployProject(cluster.first, "keys", {
      "compose.yaml": allKeys,
      "other.Dockerfile": otherDockerfile,
      "token.txt": "t0ken",
    });
    const labelsOf = async (image: string) =>
      (await getJson<{ Config: { Labels: object } }>(cluster.first, `/images/${image}/json`)).Config
        .Labels;
    // Effect of compose: build.{context,dockerfile,target,args,extra_hosts,network,shm_size,platforms}
    // Effect of compose: build.secrets[].{source,target}
    const saw = /keys-named:1 \| saw given t0ken 10.9.8.7 db.test lo size=32768k/;
    assert.match(await keys.skep("deploy"), saw);
    // Effect of compose: build.{labels,tags,dockerfile_inline}
    assert.deepEqual(await labelsOf("keys-also:1"), { kind: "test" });
    assert.deepEqual(await labelsOf("keys-inline"), { made: "inline" });
    assert.equal((await cluster.first.api("GET", "/secrets/keys_token")).status, 404);
    const first = await keys.images();
    // Effect of compose: build.no_cache
    assert.match(await keys.skep("stack deploy --build -c compose.yaml keys"), saw);
    const second = await keys.images();
    assert.equal(second["keys_inline"], first["keys_inline"]);
    assert.notEqual(second["keys_file"], first["keys_file"]);
    // Effect of compose: build.pull
    const registry = await TestRegistry.start(cluster.first.host, "host");
    try {
      const base = `${(await registry.serve()).address}/base`;
      await cluster.first.api("POST", `/images/skep-test/tag?repo=${base}`);
      await keys.skep(`push ${base}`);
      const text = `services: { inline: { build: { dockerfile_inline: "FROM ${base}", pull: true } } }`;
      keys.write({ "compose.yaml": text });
      assert.match(await keys.skep("deploy --dry-run", 2), /keys-inline \| Pulling 127/);
    } finally {
      registry.close();
    }
  });
});
