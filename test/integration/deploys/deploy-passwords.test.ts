import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { TestCluster } from "../../support/cluster/test-cluster.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";

const compose = `
services:
  web:
    build: { context: ., dockerfile: docker/web.Dockerfile }
    command: [sh, -c, "trap exit TERM; sleep 1000 & wait", $PASSWORD]
    environment: [PASSWORD]
    healthcheck: { test: "test $PASSWORD != hunt''er0", interval: 1s }
    secrets: [{ source: token, env: TOKEN }]
    deploy: { update_config: { monitor: 1s } }
secrets:
  token: { file: token.txt }
`;

describe("the passwords of a project", function () {
  this.timeout(240_000);
  let cluster: TestCluster;
  let site: DeployProject;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [{}] });
    site = new DeployProject(cluster.first, "site", {
      "compose.yaml": compose,
      ".env": "PASSWORD=hunter1",
      ".env.staging": "PASSWORD=hunter3\nCOMPOSE_PROJECT_NAME=staging",
      ".dockerignore": "page",
      "docker/web.Dockerfile": "FROM skep-test\nCOPY . /app\nRUN echo = $(ls -A /app)",
      "token.txt": "\ufeffhunter4\r\n",
      page: "",
    });
    const rules = "\ufeff.*\r\n*.txt\r\ndocker\r\n";
    writeFileSync(join(site.folder, "docker/web.Dockerfile.dockerignore"), rules, "utf16le");
  });
  after(async () => await cluster?.destroy());

  async function withoutPasswords(line: string, exitCode = 0): Promise<string> {
    const output = await site.skep(line, exitCode);
    assert.doesNotMatch(output, /hunter/);
    return output;
  }

  it("are not among the few lines of a first deploy, which names the cluster", async () => {
    const output = await withoutPasswords("deploy --dry-run", 2);
    assert.match(output, /^Stack site goes to the cluster of \S+ \(1 node\), at unix:/m);
    assert.match(
      output,
      /service site_web\n +1 replica of site-web\S*\n +variables: PASSWORD\n(?! )/,
    );
  });

  it("stay out of the image by the ignore file of its Dockerfile", async () => {
    for (const line of ["deploy", "build --no-cache -f docker/web.Dockerfile ."])
      assert.match(await withoutPasswords(line), /= compose.yaml page$/m);
    assert.match(await site.skep("service exec site_web env"), /^TOKEN=hunter4$/m);
  });

  it("change without a build, and are hidden like all stored values", async () => {
    site.write({ ".env": "PASSWORD=hunter2" });
    await withoutPasswords("stack deploy --build --dry-run -c compose.yaml site", 2);
    const output = await withoutPasswords("deploy");
    assert.match(output, /~ environment\.PASSWORD: \(hidden\)/);
    assert.doesNotMatch(output, /Step|Image|~ image/);
    const exitCodes = {
      "stack diff site 1 2": 2,
      "stack rollback --dry-run": 2,
      "stack history site 1": 0,
    };
    for (const [line, exitCode] of Object.entries(exitCodes)) {
      await withoutPasswords(line, exitCode);
      assert.match(await withoutPasswords(`${line} --show-values`, exitCode), /PASSWORD/);
    }
  });

  it("come from the named env file, which may name another stack", async () => {
    const output = await site.skep("deploy --env-file .env.staging --dry-run --show-values", 2);
    assert.match(output, /\+ service staging_web.*environment\.PASSWORD: "\(hidden\)"/s);
    assert.match(await site.skep("stack config --env-file .env.staging"), /PASSWORD: hunter3/);
  });

  it("are not in the report of a failed health check", async () => {
    site.write({ ".env": "PASSWORD=hunter0" });
    assert.match(await withoutPasswords("deploy", 1), /health/);
  });
});
