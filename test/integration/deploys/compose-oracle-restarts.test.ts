import assert from "node:assert/strict";
import { docker, skep } from "../../support/cluster/test-cluster.ts";
import { ComposeOracle, settled } from "../../support/projects/compose-oracle.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";

const fileWith = (version: number) => `
services:
  db:
    image: skep-test
    restart: always
    environment: { VERSION: ${version} }
    volumes: ["above:/db", /unnamed, ./folder:/folder, ./settings.json:/settings.json, ./app.conf:/app.conf]
    deploy: { update_config: { monitor: 1s } }
volumes: { above: }
`;
const places = ["/db/data/f", "/db/f", "/unmounted/f", "/unnamed/f", "/folder/f", "/settings.json"];
// Each start leaves a line in each place.
const program = `trap 'exit 0' TERM; trap 'sleep 1; exit 1' USR1; hostname >> /db/names; for f in ${places.join(" ")}; do echo start >> $f; done; sleep 9999 & wait`;
const probe = `grep -c start ${places.join(" ")}; cat /app.conf; echo names $(head -4 /db/names | busybox sort -u | wc -l)`;
const project = { name: "life" };

// Each case continues with the containers that the previous one left.
describe("skep deploy after the first start, compared with docker compose up", function () {
  this.timeout(600_000);
  const oracle = new ComposeOracle();
  let ours: DeployProject;
  let theirs: DeployProject;

  before(async function () {
    const images = [{ cmd: ["sh", "-c", program], volumes: ["/db/data", "/unmounted"] }];
    if (!(await oracle.start({ managers: 1, images }))) this.skip();
    const files = { "compose.yaml": fileWith(1), "settings.json": "{}\n", "app.conf": "first\n" };
    ours = new DeployProject(oracle.cluster.first, project.name, files);
    theirs = new DeployProject(oracle.engine, project.name, files);
  });
  after(() => oracle.destroy());

  const inBoth = (script: string) => [
    () => skep(oracle.cluster.first, "service", "exec", "life_db", "sh", "-c", script),
    () => docker(oracle.engine, "exec", "life-db-1", "sh", "-c", script),
  ];
  async function up(): Promise<void> {
    const [output] = await Promise.all([
      ours.skep("deploy --resolve-image never"),
      oracle.compose(project, "up", "--detach", "--pull", "never"),
    ]);
    assert.doesNotMatch(output, /warning/i);
  }
  async function agree(starts: number, conf = "first"): Promise<void> {
    const expected = new RegExp(
      `^${places.map((path) => `${path}:${starts}\n`).join("")}${conf}\nnames 1\\s*$`,
    );
    const outputs = await Promise.all(inBoth(probe).map((ask) => settled(expected, ask, 120_000)));
    for (const output of outputs) assert.match(output, expected);
  }

  it("agrees after the first start", async () => {
    await up();
    await agree(1);
  });

  it("agrees after a crash", async () => {
    await Promise.all(inBoth("kill -USR1 1").map((run) => run()));
    await agree(2);
  });

  it("agrees after a restart", async () => {
    await Promise.all([ours.skep("service restart life_db"), oracle.compose(project, "restart")]);
    await agree(3);
  });

  it("agrees after a reboot", async () => {
    await Promise.all(
      [oracle.cluster.first, oracle.engine].map(async (daemon) => {
        await daemon.stop("SIGKILL");
        await daemon.host.boot();
        await daemon.start();
      }),
    );
    await agree(4);
  });

  // Compose gives this container a new hostname, which the probe leaves out.
  it("agrees after an edit of the service and of a mounted file", async () => {
    for (const one of [ours, theirs])
      one.write({ "compose.yaml": fileWith(2), "app.conf": "second\n" });
    await up();
    await agree(5, "second");
  });
});
