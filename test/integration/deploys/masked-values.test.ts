import assert from "node:assert/strict";
import { TestCluster } from "../../support/cluster/test-cluster.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";

const compose = `
services:
  web:
    build: .
    command: ["\${PROGRAM:-sh}", -c, "trap exit TERM; sleep 1000 & wait"]
    env_file: [.env]
    deploy: { update_config: { monitor: 1s }, rollback_config: { monitor: 1s } }
`;

describe("stored values that are words of Skep's messages", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  let shop: DeployProject;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [{}] });
    shop = new DeployProject(cluster.first, "shop", {
      "compose.yaml": compose,
      Dockerfile: "FROM skep-test\nRUN echo Creating service web",
      ".env": "SESSION_DRIVER=file",
    });
  });
  after(async () => await cluster?.destroy());

  it("leave the message of an import unchanged", async () => {
    assert.match(await shop.skep("env import .env"), /as its file \.env/);
  });

  it("are hidden in the output of a build, and in no other line of the deploy", async () => {
    await shop.skep("env set --no-deploy A=service B=stack C=release D=deploy E=with");
    const lines = (await shop.skep("deploy")).split("\n");
    assert.ok(lines.some((line) => line.endsWith("| Creating (hidden) web")));
    assert.deepEqual(
      lines.filter((line) => line.includes("(hidden)") && !line.includes(" | ")),
      [],
    );
  });

  it("are hidden where the runtime's error quotes them, but not in the sentence around it", async () => {
    const output = await shop.skep("env set PROGRAM=release", 1);
    assert.match(
      output,
      /release 2 of stack shop failed: service shop_web failed: .*exec: "\(hidden\)"/,
    );
    for (const line of ["stack history shop 2", "service ps --no-trunc web"])
      assert.match(await shop.skep(line), /exec: \\?"\(hidden\)/);
  });
});
