import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { cpSync, existsSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../src/base/assert.ts";
import { TestCluster } from "../support/cluster/test-cluster.ts";
import { projectRoot } from "../support/cluster/test-daemon.ts";
import { DeployProject } from "../support/projects/deploy-project.ts";
import { until } from "../support/until.ts";
import { Blog, wordpressRoot } from "./blog.ts";

describe("Debian's WordPress, from an ordinary compose file", function () {
  this.timeout(600_000);
  let cluster: TestCluster;
  let project: DeployProject;
  let blog: Blog;
  /** The content of the uploads, by their paths. */
  const uploads = new Map<string, string>();

  before(async function () {
    this.timeout(1_800_000); // The first run makes the image.
    const root = await wordpressRoot();
    cluster = await TestCluster.create({ managers: 1, workers: 1 });
    project = new DeployProject(cluster.first, "blog", { password: randomUUID() });
    cpSync(join(projectRoot, "test/testdata/wordpress"), project.folder, { recursive: true });
    await project.skep(`import ${root} wordpress-base:1`);
    blog = new Blog(cluster.first.host);
  });
  after(async () => await cluster?.destroy());

  async function deploy(version: number, replicas: number): Promise<string> {
    project.write({ ".env": `DB_PASSWORD=secret\nVERSION=${version}\nREPLICAS=${replicas}\n` });
    const output = await project.skep("deploy");
    const isServed = async () =>
      (await blog.request("/version.txt").catch(() => "")) === `${version}\n`;
    await until(`version ${version}`, 120_000, isServed, 500);
    return output;
  }

  async function upload(name: string): Promise<void> {
    const text = randomUUID();
    uploads.set(await blog.upload(name, text), text);
  }

  // The file has no health check of the site, so a replica may not listen yet. Any answer has to be the right one.
  function answerOf(path: string): Promise<string> {
    const unlessRefused = (error: unknown) => {
      if (!String(error).includes("curl: (7)")) throw error;
      return undefined;
    };
    return until(
      `an answer for ${path}`,
      120_000,
      () => blog.request(path).catch(unlessRefused),
      500,
    );
  }

  async function assertUploads(): Promise<void> {
    const library = await until(
      "the database",
      120_000,
      () => blog.library().catch(() => undefined),
      500,
    );
    assert.deepEqual(new Set(library), new Set(uploads.keys()));
    for (const [path, text] of uploads) {
      for (let visit = 0; visit < 6; visit += 1) assert.equal(await answerOf(path), text);
    }
  }

  async function nodesOf(service: string): Promise<string[]> {
    const flags = "--filter desired-state=running --format {{.Node}}";
    return (await project.run(`service ps blog_${service} ${flags}`)).stdout.trim().split("\n");
  }

  it("is installed, and takes an upload, without a byte in the project's folder", async () => {
    await deploy(1, 1);
    await blog.install();
    await upload("first.txt");
    await assertUploads();
    for (const folder of ["db", "uploads"]) assert.ok(!existsSync(join(project.folder, folder)));
  });

  it("keeps the upload in a second version", async () => {
    await deploy(2, 1);
    await assertUploads();
    await upload("second.txt");
  });

  it("serves the uploads from both of two replicas", async () => {
    const [home] = await nodesOf("site");
    assert.match(await deploy(2, 2), /blog_uploads/);
    assert.deepEqual(await nodesOf("site"), [home, home]);
    await assertUploads();
  });

  for (const service of ["site", "db"]) {
    it(`keeps them when the node of ${service} is drained`, async () => {
      const node = must((await nodesOf(service))[0], "a node");
      await project.skep(`node drain --wait ${node}`);
      assert.ok(!(await nodesOf(service)).includes(node));
      await assertUploads();
      await project.skep(`node update --availability active ${node}`);
    });
  }

  it("has them again after a restore", async () => {
    const repository = join(cluster.first.host.stateDir, "repository");
    await project.skep("secret create restic password");
    const output = await project.skep(
      `swarm repository set ${repository} --password-secret restic`,
    );
    assert.match(output, /images follow in the background/);
    for (const volume of ["blog_db", "blog_uploads"]) await project.skep(`volume backup ${volume}`);
    await blog.upload("late.txt", "after the backup");
    await project.skep(
      "service exec blog_site find /var/lib/wordpress/wp-content/uploads -type f -delete",
    );
    for (const path of uploads.keys()) await assert.rejects(blog.request(path), /404/);
    for (const volume of ["blog_db", "blog_uploads"])
      await project.skep(`volume restore ${volume}`);
    await assertUploads();
  });
});
