import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { FileVersionJson } from "../../../../../src/api/wire/file-version.ts";
import type { SecretJson } from "../../../../../src/api/wire/secret.ts";
import type { ServiceJson } from "../../../../../src/api/wire/service.ts";
import { ControlDaemon } from "../../../../support/cluster/control-daemon.ts";
import { tempFolder } from "../../../../support/folders.ts";
import { GuardedApi } from "../../../rest/access/guarded-api.ts";

const compose = `
services:
  web: { image: a, secrets: [pw, { source: pw, env: PW }], configs: [page] }
  other: { image: a }
  job: { image: a, secrets: [pw], deploy: { mode: replicated-job } }
secrets: { pw: { file: pw } }
configs: { page: { file: page } }
`;

describe("secrets and configs that change under their name", () => {
  let daemon: ControlDaemon;
  let api: GuardedApi;
  let folder: string;
  const write = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };
  async function skep(line: string, wantedCode = 0): Promise<string> {
    const { exitCode, output } = await daemon.skep(...line.split(" "));
    process.exitCode = 0; // `stack diff` sets it.
    assert.equal(exitCode, wantedCode, output);
    return output;
  }
  const stack = (words: string, code = 0) =>
    skep(`stack ${words} --resolve-image never -c ${join(folder, "compose.yml")}`, code);
  const view = () => daemon.memory.store.view();
  /** The contents of the service's secrets, and then of its configs. */
  function contents(name: string): string {
    const { secrets = [], configs = [] } =
      view().byName("service", name)?.spec?.task?.container ?? {};
    return [
      ...secrets.map(({ secretId }) => view().get("secret", secretId)),
      ...configs.map(({ configId }) => view().get("config", configId)),
    ]
      .map((file) => String(file?.spec?.data))
      .join(" ");
  }

  beforeEach(async () => {
    daemon = await ControlDaemon.start();
    api = new GuardedApi(daemon, "ci: deploy=s\nblogger: deploy=blog");
    folder = tempFolder("versions");
    write("compose.yml", compose);
    write("pw", "one");
    write("page", "first");
    await stack("deploy -d s");
    await skep("service create -d --no-resolve-image --name outside --secret s_pw a");
  });
  afterEach(() => daemon.stop());

  it("roll out with a deploy, also to users outside the stack, and come back with a rollback", async () => {
    write("pw", "two");
    write("page", "second");
    const diff = await stack("diff s");
    assert.match(diff, /~ secret s_pw gets a new version\n~ config s_page gets a new version/);
    assert.match(diff, /~ secrets\[env:PW\]: other content/);
    assert.doesNotMatch(diff, /s_other/);
    assert.match(await stack("deploy -d s"), /Service s_other is up to date/);
    assert.deepEqual([contents("s_web"), contents("outside")], ["two two second", "two"]);
    assert.equal(await stack("diff s"), "no changes");
    assert.match(
      await skep("service rollback -d --restore-values s_web"),
      /earlier version of secret s_pw/,
    );
    assert.equal(contents("s_web"), "one one first");
    write("pw", "one");
    write("page", "first");
    assert.match(await stack("deploy -d s"), /Service s_web is up to date/);
    assert.equal(contents("outside"), "one");
  });

  it("roll out by hand, without running a job again", async () => {
    const before = view().byName("service", "s_job")?.jobStatus;
    assert.match(await skep(`secret update -d s_pw ${write("new", "two")}`), /has a new version/);
    assert.deepEqual(["s_web", "s_job", "outside"].map(contents), ["two two first", "two", "two"]);
    assert.deepEqual(view().byName("service", "s_job")?.jobStatus, before);
    const { index } = view();
    assert.match(await skep(`secret update -d s_pw ${write("new", "two")}`), /already/);
    assert.equal(view().index, index);
    await skep(`config update -d s_page ${write("new", "second")}`);
    assert.equal(contents("s_web"), "two two second");
  });

  it("are listed once, and are removed with all versions", async () => {
    await skep(`secret update -d s_pw ${write("new", "two")}`);
    await skep("service rollback -d --restore-values outside");
    assert.equal((await api.allowed<SecretJson[]>("root", "GET /secrets")).length, 1);
    await skep("service update -d --env-add A=1 outside");
    assert.equal(contents("outside"), "one");
    await skep("service rm s_web s_job");
    assert.match(await skep("secret rm s_pw", 1), /in use by the following service: outside/);
    await skep("service rm outside");
    await skep("secret rm s_pw");
    assert.equal(view().count("secret"), 0);
  });

  it("change nothing after wrong input", async () => {
    const cluster = view().cluster();
    assert.ok(cluster);
    await skep(`secret create restic ${write("new", "key")}`);
    const repository = { spec: { passwordSecret: "restic" } };
    await daemon.memory.store.update((tx) => {
      tx.remove("cluster", cluster.id);
      tx.create("cluster", { ...cluster, repository });
    });
    const { index } = view();
    for (const [name, text, want] of [
      ["nosuch", "x", /nosuch not found/],
      ["s_pw", "", /0 bytes given/],
      ["s_pw", "a\0b", /cannot be the variable PW, because it is not text/],
      ["s_pw", "a".repeat(200_000), /more than 127 KiB/],
      ["restic", "other", /in use by the repository/],
    ] as const) {
      const { exitCode, output } = await daemon.skep("secret", "update", name, write("new", text));
      assert.notEqual(exitCode, 0);
      assert.match(output, want);
    }
    const update = "service update -d --env-add PW=plain s_web".split(" ");
    assert.match((await daemon.skep(...update)).output, /the environment sets it too/);
    write("compose.yml", "services: {a: {image: a}}\nsecrets: {pw: {file: page, name: s_pw}}");
    assert.match(await stack("deploy -d blog", 1), /s_pw does not belong to stack blog/);
    assert.equal(view().byName("secret", "s_pw")?.spec?.data.toString(), "one");
    assert.ok(view().index <= index + 1, "only the network of blog was created");
  });

  it("reach only the services that the deployer could deploy", async () => {
    const body = { Data: Buffer.from("two").toString("base64") };
    await skep("service update -d --mount-add type=bind,source=/,target=/host s_web");
    assert.equal(
      await api.missingRight("blogger", "POST /secrets/s_pw/versions", body),
      "deploy=s",
    );
    const answer = await api.allowed<FileVersionJson>("ci", "POST /secrets/s_pw/versions", body);
    assert.deepEqual(answer.UpdatedServices, ["s_job"]);
    assert.match(answer.Warnings.join("\n"), /outside keeps its version.*\n.*s_web keeps/);
    assert.equal(contents("s_web"), "one one first");
    assert.equal(api.entries.at(-1)?.name, "s_pw");
  });

  it("let a deployer run commands only in such services, and keep each run to its user", async () => {
    const { Id } = await api.allowed<{ Id: string }>("ci", "POST /services/s_web/run", {});
    assert.deepEqual([api.entries.at(-1)?.user, api.entries.at(-1)?.name], ["ci", "s_web"]);
    assert.equal((await api.call("ci", `GET /runs/${Id}/json`)).status, 200);
    assert.equal((await api.call("blogger", `POST /runs/${Id}/start`)).status, 404);
    assert.equal(await api.missingRight("blogger", "POST /services/s_web/run", {}), "deploy=s");
    await skep("service update -d --mount-add type=bind,source=/,target=/host s_web");
    assert.match(
      (await api.missingRight("ci", "POST /services/s_web/run", {})) ?? "",
      /^bind|admin/,
    );
  });

  it("keep a secret's file when it is added as a variable", async () => {
    await skep("service update -d --secret-add source=s_pw,env=PW outside");
    const { Spec } = await api.allowed<ServiceJson>("root", "GET /services/outside");
    const targets = Spec.TaskTemplate.ContainerSpec?.Secrets?.map(({ File }) => File?.Name);
    assert.deepEqual(targets, ["s_pw", "env:PW"]);
  });
});
