import assert from "node:assert/strict";
import type { SecretJson } from "../../../src/api/wire/secret.ts";
import { getJson, skep, sorted, TestCluster } from "../../support/cluster/test-cluster.ts";
import { DeployProject, serveCommand } from "../../support/projects/deploy-project.ts";

const deploy = "deploy --resolve-image never";
const server = `image: skep-test, command: ${serveCommand}, deploy: { update_config: { monitor: 1s } }`;

const withTools = `
services:
  db:
    image: skep-test
    command: ${serveCommand}
    environment: ["VERSION=\${VERSION}"]
    volumes: ["data:/www"]
    post_start: [{ command: "sh -c 'echo started >> /www/log; test $$VERSION != bad'" }]
    pre_stop: [{ command: "sh -c 'echo stopping >> /www/log'" }]
    deploy: { update_config: { monitor: 1s } }
  reset:
    image: skep-test
    profiles: [tools]
    depends_on: [db]
    command: [sh, /reset.sh]
    volumes: ["data:/data", "./reset.sh:/reset.sh:ro"]
    secrets: [token]
  dump:
    image: skep-test
    profiles: [other]
    command: [sh, -c, "echo dump >> /dumps/all; cat /dumps/all"]
    volumes: ["./dumps:/dumps"]
volumes: { data: }
secrets: { token: { file: token.txt } }
`;

describe("a Compose project whose user changes their mind", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  let app: DeployProject;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 1, images: [{}] });
    app = new DeployProject(cluster.first, "app", {
      "compose.yaml": withTools,
      ".env": "VERSION=1",
      "reset.sh": "cat /run/secrets/token >> /data/resets; wget -qO- http://db/resets",
    });
  });
  after(async () => await cluster?.destroy());

  const names = async (project: DeployProject) => sorted(Object.keys(await project.images()));
  const inside = (service: string, script: string) =>
    skep(cluster.first, "service", "exec", service, "sh", "-c", script);

  it("runs a service of an inactive profile on the live volume, and leaves nothing behind", async () => {
    await app.skep(deploy);
    assert.match(
      await app.skep("service run --no-interactive reset", 125),
      /there is no file .*token.txt/,
    );
    app.write({ "token.txt": "once\n" });
    assert.equal(await app.skep("service run --no-interactive reset"), "once\n");
    await app.skep("service run --no-interactive -p app reset false", 1);
    assert.deepEqual(await names(app), ["app_db"]);
    assert.deepEqual(await getJson<SecretJson[]>(cluster.first, "/secrets"), []);
    assert.match(await app.skep(deploy), /No changes: release 1/);
  });

  it("keeps what such a service writes to a folder of its own", async () => {
    assert.equal(await app.skep("service run --no-interactive dump"), "dump\n");
    // The scheduler would now prefer the other node.
    const [{ NodeID } = { NodeID: "" }] = await app.tasks();
    await app.skep(
      `service create -q --no-resolve-image --name load --replicas 3 --constraint node.id!=${NodeID} skep-test sleep 999`,
    );
    assert.equal(await app.skep("service run --no-interactive dump"), "dump\ndump\n");
  });

  it("runs it once with its profile, and neither again nor removes it without the profile", async () => {
    await app.skep(`${deploy} --profile tools`);
    app.write({ ".env": "VERSION=2", "token.txt": "again\n" });
    assert.match(await app.skep(deploy), /service app_reset stays as it is/);
    assert.equal(
      await inside("app_db", "cat /www/resets /www/log"),
      "once\nonce\nstarted\nstopping\nstarted\n",
    );
    assert.deepEqual(await names(app), ["app_db", "app_reset"]);
    await app.skep(`${deploy} --prune`);
    assert.deepEqual(await names(app), ["app_db"]);
  });

  it("does not run it in a rollback either", async () => {
    await app.skep("stack rollback --to 2");
    assert.equal(await inside("app_db", "cat /www/resets"), "once\nonce\n");
  });

  it("undoes a release whose post_start fails", async () => {
    app.write({ ".env": "VERSION=bad" });
    assert.match(await app.skep(deploy, 1), /post_start sh: non-zero exit \(1\)/);
  });

  it("lets a database set up its new volume, although its health check has no start period", async () => {
    const slow = new DeployProject(cluster.first, "slow", {
      "compose.yaml": `
services:
  db:
    image: skep-test
    command: [sh, -c, "echo begun >> /db/log; sleep 4; touch /db/ready; sleep 999"]
    healthcheck: { test: test -f /db/ready, interval: 500ms, retries: 2 }
    volumes: ["./db:/db"]
`,
    });
    await slow.skep(deploy);
    assert.equal(await inside("slow_db", "cat /db/log"), "begun\n");
  });

  it("lets stack deploy find no change in a file that means the same to both", async () => {
    const plain = new DeployProject(cluster.first, "plain", {
      "compose.yaml": `services: { web: { ${server} } }`,
    });
    await plain.skep(deploy);
    assert.match(
      await plain.skep("stack diff --resolve-image never -c compose.yaml plain"),
      /no changes/i,
    );
  });

  it("changes no service from stack deploy until --as-compose", async () => {
    const old = new DeployProject(cluster.first, "old", {
      "compose.yaml": `
services:
  web: { ${server}, network_mode: none, restart: "no" }
  admin: { ${server}, profiles: [tools] }
`,
    });
    await old.skep("stack deploy --resolve-image never --detach=false -c compose.yaml old");
    const taskIds = async () => sorted((await old.tasks()).map(({ ID }) => ID));
    const before = await taskIds();
    const output = await old.skep(deploy);
    assert.match(output, /web \(network_mode, restart\); deploy once with --as-compose/);
    assert.match(output, /service old_admin stays as it is/);
    assert.deepEqual(await taskIds(), before);
    await old.skep(`${deploy} --as-compose`);
    assert.equal(await inside("old_web", "ip -o -4 addr | wc -l"), "1\n");
    assert.match(await old.skep(deploy), /No changes/);
  });
});
