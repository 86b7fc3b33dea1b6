import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../src/base/assert.ts";
import { DeployProject } from "../support/projects/deploy-project.ts";
import { hostnameOf, othersThan } from "./host-faults.ts";
import { Shop } from "./shop.ts";

const deployLine = "deploy --resolve-image never -f compose.yaml -f prebuilt.yaml -f edit.yaml";
const alias = "networks: { default: { aliases: [db] } }";

describe("the shop, when its database is renamed under load", function () {
  this.timeout(600_000);
  let shop: Shop;
  let project: DeployProject;

  before(async function () {
    this.timeout(1_800_000); // The first run makes the images.
    shop = await Shop.start();
    project = new DeployProject(shop.cluster.first, "shop", filesWith("db", "db: {}"));
    await project.skep(deployLine);
  });
  after(async () => await shop?.destroy());

  function filesWith(database: string, edit: string): Record<string, string> {
    const files = ["compose.yaml", "prebuilt.yaml", "db-password.txt"].map((file) => {
      const text = readFileSync(join(shop.folder, file), "utf8");
      return [file, text.replaceAll(" db:", ` ${database}:`)];
    });
    return { ...Object.fromEntries(files), "edit.yaml": `services: { ${edit} }` };
  }

  // PostgreSQL recovers at its start if another server still has the folder, or was killed.
  async function assertHandedTo(service: string): Promise<void> {
    shop.database = service;
    await shop.assertAllRows();
    const log = await project.skep(`service logs ${service}`);
    assert.match(log, /database system was shut down at/);
    assert.doesNotMatch(log, /was interrupted|not properly shut down|lock file/);
  }

  it("keeps its rows through the rename", async () => {
    project.write(filesWith("postgres", `postgres: { ${alias} }`));
    await project.skep(deployLine);
    await assertHandedTo("shop_postgres");
  });

  it("keeps them when a rollback renames it back", async () => {
    await project.skep("stack rollback shop");
    await assertHandedTo("shop_db");
  });

  it("keeps them, and those of the meantime, when a release with the rename fails", async () => {
    const migrate = "migrate: { command: [sh, -c, 'sleep 3; exit 1'] }";
    project.write(filesWith("postgres", `postgres: { ${alias} }, ${migrate}`));
    assert.match(await project.skep(deployLine, 1), /job shop_migrate failed/);
    await assertHandedTo("shop_db");
  });

  it("keeps them when the same edit sends it to another node", async () => {
    const to = must(othersThan(shop.cluster, await shop.databaseNode())[0], "another node");
    const placement = `placement: { constraints: [node.hostname==${hostnameOf(to)}] }`;
    project.write(filesWith("postgres", `postgres: { ${alias}, deploy: { ${placement} } }`));
    await project.skep(deployLine);
    await assertHandedTo("shop_postgres");
    assert.equal(await shop.databaseNode(), to);
  });
});
