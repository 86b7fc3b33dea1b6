import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { CommanderError } from "commander";
import { ClusterError } from "../../../src/base/errors.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { exitCodeOf } from "../../../src/cli/exit-code.ts";
import { makeProgram } from "../../../src/cli/program.ts";
import { formatUserError } from "../../../src/cli/session.ts";
import { ApiClient } from "../../../src/client/connection/client.ts";
import { isReleaseInProgress } from "../../../src/model/releases.ts";
import { RestApp } from "../../../src/rest/app.ts";
import type { ClusterApi } from "../../../src/rest/backend/cluster-api.ts";
import { RestServer } from "../../../src/rest/server.ts";
import { FakeBackend } from "../../support/fakes/fake-backend.ts";
import { FakeClock } from "../../support/fakes/fake-clock.ts";
import { aSession, silence } from "../../support/fakes/session.ts";
import { tempFolder } from "../../support/folders.ts";
import { composeFolder } from "../../support/projects/compose-files.ts";
import { seededRandom } from "../../support/seeded-random.ts";
import { named, ReleaseCluster } from "../platform/deploys/manager/releases/release-cluster.ts";

const compose = `
services:
  web:
    image: busybox
    networks: [front]
    secrets: [key]
    depends_on: {db: {condition: service_started}}
  db:
    image: busybox
networks: {front: {}}
secrets: {key: {file: key.txt}}
`;

describe("the commands of skep stack", () => {
  const folder = tempFolder("stack");
  let server: RestServer;
  const cluster = new ReleaseCluster();
  /** The leader of the previous release ignores new fields, and lacks new methods. */
  let hasOldLeader = false;
  const exitCodeBefore = process.exitCode;

  before(async () => {
    const deps = { clock: cluster.memory.clock, random: seededRandom(1), log: silentLogger };
    const { control } = cluster;
    const api: ClusterApi = {
      ...control,
      createRelease: (request) =>
        control.createRelease({ ...request, ...(hasOldLeader && { isTransient: false }) }),
      async removeStack(request) {
        if (hasOldLeader) throw new ClusterError("UNIMPLEMENTED", "unknown method");
        return await control.removeStack(request);
      },
    };
    const backend = { cluster: api, node: new FakeBackend(deps).node };
    server = new RestServer({ app: new RestApp({ backend, ...deps }), ...deps });
    await cluster.memory.store.update((tx) => {
      for (const node of [...tx.all("node")]) {
        const platform = { architecture: "x86_64", os: "linux" };
        tx.update("node", {
          ...node,
          description: node.description && { ...node.description, platform },
        });
      }
    });
    await server.listen({ kind: "unix", path: join(folder, "s") });
    writeFileSync(join(folder, "ports.yml"), "services:\n  db: {image: x, ports: [80:80]}\n");
    writeFileSync(
      join(folder, "valid.yml"),
      "services:\n  all: {deploy: {resources: {reservations: {memory: 4M}}}}\n",
    );
    writeFileSync(join(folder, "key.txt"), "data");
    writeFileSync(join(folder, "a.yml"), compose);
    writeFileSync(join(folder, "b.yml"), "services:\n  web: {image: busybox, hostname: h}\n");
    writeFileSync(join(folder, "env.yml"), "services:\n  web: {environment: [KEY=sesame]}\n");
    writeFileSync(join(folder, "bad.yml"), "services:\n  web: {imag: x}\n");
    writeFileSync(join(folder, "build.yml"), "services:\n  web: {build: ./app}\n");
    writeFileSync(join(folder, "large.yml"), `# ${"x".repeat(1024 * 1024)}\n`);
    writeFileSync(
      join(folder, "out.yml"),
      "services:\n  web: {image: x, networks: [n]}\nnetworks: {n: {external: true}}\n",
    );
  });

  after(async () => {
    process.exitCode = exitCodeBefore;
    await server.stop(0);
  });

  /** The output or error of the command. */
  async function run(line: string): Promise<{ text: string; exitCode: unknown }> {
    const argv = line
      .replaceAll("@", `${folder}/`)
      .split(" ")
      .map((word) => word.replaceAll("|", " "));
    const printed: string[] = [];
    const session = aSession({
      client: new ApiClient(`unix://${join(folder, "s")}`),
      print: (text) => void printed.push(text),
      warn: (text) => void printed.push(text),
      now: () => new FakeClock().now(),
    });
    const program = await makeProgram(argv, () => session);
    silence(program);
    process.exitCode = undefined;
    try {
      await whileDeploying(program.parseAsync(argv, { from: "user" }));
    } catch (error) {
      printed.push(error instanceof CommanderError ? error.message : formatUserError(error));
      // An exit code that was set before the error does not count.
      if (process.exitCode !== undefined) process.exitCode = exitCodeOf(error);
    }
    const { exitCode } = process;
    process.exitCode = exitCodeBefore;
    return { text: printed.join("\n"), exitCode };
  }

  /** The cluster's time passes only while it has a release in progress, and for a moment afterwards. */
  async function whileDeploying(command: Promise<unknown>): Promise<void> {
    let isRunning = true;
    void Promise.allSettled([command]).then(() => {
      isRunning = false;
    });
    while (isRunning) {
      if ([...cluster.view.all("release")].some(isReleaseInProgress)) await cluster.run(1);
      await setImmediate();
    }
    await cluster.run(2);
    await command;
  }

  const lines: { line: string; want: RegExp; exitCode?: number }[] = [
    { line: "stack ls", want: /^NAME +SERVICES$/ },
    { line: "stack rm shop", want: /^Nothing found in stack: shop$/ },
    { line: "stack rm --file @a.yml", want: /^nothing was removed; .*rm skep-stack-/ },
    { line: "stack rm --file @a.yml --force", want: /^Nothing found in stack: skep-stack-/ },
    { line: "stack ps shop", want: /nothing found in stack: shop/ },
    { line: "stack services shop", want: /^Nothing found in stack: shop$/ },

    {
      line: "stack deploy -c @build.yml shop",
      want: /build\.yml:2:3: services\.web needs an image/,
    },
    {
      line: "stack deploy -c @large.yml shop",
      want: /large\.yml is larger than 1 MiB, the limit for such a file/,
    },
    { line: "stack deploy shop --detach=false", want: /no compose file is given/ },
    { line: "stack deploy shop", want: /no compose file is given/ },
    { line: "stack deploy -c @none.yml shop", want: /ENOENT/ },
    { line: "stack deploy -c @bad.yml shop", want: /bad\.yml:2:9: .*did you mean image\?/ },
    {
      line: "stack deploy -c @a.yml --resolve-image sometimes shop",
      want: /always, changed, never/,
    },
    { line: "stack deploy -c @a.yml bad/name", want: /cannot be the name of a stack/ },
    {
      line: "stack deploy -c @out.yml shop",
      want: /network "n" is declared as external, but could not be found/,
    },
    {
      line: "stack diff -c @a.yml shop",
      want: /^\+ network shop_default \(overlay\)\n\+ network shop_front \(overlay\)\n\+ secret shop_key\n\+ service shop_db\n/,
      exitCode: 2,
    },
    {
      line: "stack deploy --dry-run -c @a.yml shop",
      want: /Placement:\nservice shop_db\n {4}\S+: 1 new task\n/,
      exitCode: 2,
    },
    { line: "service create -d --name taken -p 80:80 busybox", want: /^\w+$/m },
    {
      line: "stack deploy --dry-run --resolve-image never -c @ports.yml refused",
      want: /refused_db would be refused: port '80' is already in use .*\n(.|\n)*the cluster would refuse refused_db; see the reasons above$/,
      exitCode: 1,
    },
    { line: "stack ls", want: /^NAME +SERVICES$/ },
    {
      line: "stack deploy -c @a.yml shop",
      want: /^Creating network shop_default\n.*shop_front\nCreating secret shop_key\nCreating service shop_db\n(Waiting for service shop_db \(service_started\)\n)?Creating service shop_web$/,
    },
    { line: "stack ls", want: /shop +2$/ },
    { line: "stack ls --format {{.Name}}:{{.Orchestrator}}", want: /^shop:Swarm$/ },
    {
      line: "stack services --format table|{{upper|.Name}}\\t{{.Mode}} shop",
      want: /^NAME +MODE\nSHOP_DB +replicated\n/,
    },
    { line: "stack services --format {{.Name}} shop", want: /^shop_db\nshop_web$/ },
    { line: "stack services --filter name=shop_web -q shop", want: /^\w{12}$/ },
    { line: "stack ps --format {{.Name}} shop", want: /^shop_db\.1\nshop_web\.1$/ },
    {
      line: "stack diff --format json -c @a.yml shop",
      want: /^\{"Changes":\[\],"Notes":\[\],"Warnings":\[\]\}$/,
    },
    {
      line: "stack diff --format json -c @a.yml -c @env.yml shop",
      want: /^\{"Changes":\[\{"Kind":"service","Name":"shop_web","Action":"update".*Env\[KEY\]","Before":null,"After":"\(hidden\)"[^\n]*\}$/,
      exitCode: 2,
    },
    {
      line: "stack deploy --dry-run --format json --show-values -c @a.yml -c @env.yml shop",
      want: /^\{.*"After":"sesame".*"Placement":\[\{"Name":"shop_db".*\}$/,
      exitCode: 2,
    },
    { line: "stack deploy --format json -c @a.yml shop", want: /^--format json needs --dry-run/ },
    { line: "stack diff -c @a.yml shop", want: /^no changes$/ },
    {
      line: "stack deploy -c @a.yml shop",
      want: /^Service shop_db is up to date\nService shop_web is up to date$/,
    },
    {
      line: "stack diff -c @a.yml -c @b.yml shop",
      want: /^~ service shop_web\n {4}\+ hostname: "h"$/,
      exitCode: 2,
    },
    {
      line: "stack diff -c @b.yml --prune --resolve-image changed shop",
      want: /- service shop_db/,
      exitCode: 2,
    },
    {
      line: "stack deploy -c @b.yml --prune shop",
      want: /^Removing service shop_db\nUpdating service shop_web \(id: \w+\)$/,
    },
    { line: "service rm taken", want: /^taken$/ },
    { line: "stack deploy -c @b.yml --wait-timeout soon shop", want: /--wait-timeout/ },
    {
      line: "stack rm shop",
      want: /^Removing service shop_web\nRemoving secret shop_key\nRemoving network shop_default\nRemoving network shop_front$/,
    },
    { line: "stack ls --services", want: /unknown option/ },
  ];
  for (const { line, want, exitCode } of lines) {
    it(line, async () => {
      const result = await run(line);
      assert.match(result.text, want);
      assert.equal(result.exitCode, exitCode);
    });
  }

  it("deploys and removes a stack with a leader of the previous release", async () => {
    hasOldLeader = true;
    const texts = [];
    for (const line of [
      "stack deploy -c @a.yml old",
      "stack services -q old",
      "stack rm old",
      "stack ls",
    ])
      texts.push((await run(line)).text);
    hasOldLeader = false;
    const [deployed = "", services = "", removed = "", left = ""] = texts;
    assert.match(
      deployed,
      /this is release 1 of stack old, which is undone if it fails\n.*service old_web$/s,
    );
    assert.match(services, /^\w+\n\w+$/);
    assert.match(removed, /^Removing service old_db\n.*Removing network old_front$/s);
    assert.doesNotMatch(left, /old/);
  });

  it("does not let a leader of the previous release mix it with the releases of skep deploy", async () => {
    const spec = { ...named("web", "mixed"), task: { container: { image: "web:1" } } };
    await cluster.request({
      stack: "mixed",
      services: [{ spec }],
      origin: { user: "ann", files: ["compose.yaml"] },
    });
    await cluster.run(30);
    hasOldLeader = true;
    const { text } = await run("stack deploy -c @a.yml mixed").finally(() => {
      hasOldLeader = false;
    });
    assert.match(text, /stack mixed has releases of `skep deploy`.*upgrade them first/);
    assert.equal(cluster.view.byName("service", "mixed_db"), undefined);
    await run("stack rm mixed");
  });

  const stacks: { name: string; files: string[]; before?: string[] }[] = [
    { name: "web", files: ["web/compose.yml"] },
    { name: "voting", files: ["voting/compose.yml"] },
    {
      name: "monitoring",
      files: ["monitoring/compose.yml"],
      before: ["network create shared", "secret create grafana @key.txt"],
    },
    { name: "short", files: ["short/compose.yml", "@valid.yml"] },
    { name: "two", files: ["two/compose.yml", "two/override.yml"] },
  ];
  for (const { name, files, before = [] } of stacks) {
    it(`finds no changes in stack ${name} after deploying it`, async () => {
      for (const line of before) await run(line);
      const flags = `--resolve-image never ${files.map((file) => `-c ${file.startsWith("@") ? file : join(composeFolder, file)}`).join(" ")}`;
      assert.match((await run(`stack deploy ${flags} ${name}`)).text, /Creating service/);
      const { text, exitCode } = await run(`stack diff ${flags} ${name}`);
      const said = text.split("\n").filter((line) => !line.includes(".yml:"));
      assert.deepEqual(said, ["no changes"]);
      assert.equal(exitCode, undefined);
      await run(`stack rm ${name}`);
    });
  }
});
