import assert from "node:assert/strict";
import type { ServiceJson } from "../../../src/api/wire/service.ts";
import { runCommand } from "../../../src/base/command.ts";
import { getJson, TestCluster } from "../../support/cluster/test-cluster.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";

const compose = (version: number, top = "") => `${top}
services:
  app:
    image: skep-test
    env_file: [{ path: .env, required: false }]
    environment: { VERSION: "${version}", TAG: "\${TAG:-none}", LEVEL: "\${LEVEL:-debug}" }
    deploy: { replicas: 0 }
`;
const commit = "git add -A; git -c user.name=t -c user.email=t@example.com commit -qm edit";
const deploy = "deploy --resolve-image never";

describe("a deploy with default settings, in a script", function () {
  this.timeout(200_000);
  let cluster: TestCluster;
  const sh = ({ folder: cwd }: DeployProject, script: string) =>
    runCommand("sh", ["-ec", script], { cwd });
  const at = (name: string, files = {}) => new DeployProject(cluster.first, name, files);
  const envOf = async (stack: string) => {
    const { Spec } = await getJson<ServiceJson>(cluster.first, `/services/${stack}_app`);
    return Spec.TaskTemplate.ContainerSpec?.Env?.join(" ") ?? "";
  };
  const answerIn = (output: string) =>
    /`(--accept [^`]+)`/.exec(output)?.[1] ?? assert.fail(output);
  const repository = async (name: string, files: Record<string, string> = {}) => {
    const project = at(name, {
      "compose.yaml": compose(1),
      ".gitignore": "*.env\n",
      name,
      ...files,
    });
    await sh(project, `git init -q; ${commit}`);
    return project;
  };

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 0, images: [{}] });
  });
  after(async () => await cluster?.destroy());

  it("is refused without a file of the last deploy, unless that is renamed or has no effect", async () => {
    const shop = await repository("shop", {
      "prod.yaml": "services: { app: { environment: [MODE=live] } }",
      "idle.yaml": "services: {}",
      "prod.env": "LEVEL=warn",
      ".env": "LEVEL=debug",
    });
    const base = `${deploy} -f compose.yaml`;
    await shop.skep(`${base} -f prod.yaml -f idle.yaml --env-file prod.env`);
    shop.write({ "compose.yaml": compose(2) });
    assert.equal(
      answerIn(await shop.skep(base, 1)),
      "--accept file:prod.yaml --accept file:prod.env",
    );
    await sh(shop, "git mv prod.yaml live.yaml; sed -i s/live/on/ live.yaml");
    await shop.skep(`${base} -f live.yaml --env-file prod.env`);
    assert.match(await envOf("shop"), /LEVEL=warn MODE=on .*VERSION=2/);
    await shop.skep(`${base} --env-file prod.env --accept file:live.yaml`);
    assert.doesNotMatch(await envOf("shop"), /MODE/);
  });

  it("is refused for an older commit, also in a shallow clone, but not after a rollback", async () => {
    const blog = await repository("blog");
    await sh(blog, 'git clone -q --depth 1 "file://$PWD" ../late');
    await blog.skep(deploy);
    blog.write({ "compose.yaml": compose(2) });
    await sh(blog, commit);
    await blog.skep(deploy);
    const late = at("late");
    assert.match(answerIn(await late.skep(`${deploy} -p blog`, 1)), /^--accept commit:\w{8}$/);
    assert.match(await envOf("blog"), /VERSION=2/);
    await blog.skep("rollback");
    late.write({ "compose.yaml": compose(3) });
    await sh(late, commit);
    assert.doesNotMatch(await late.skep(`${deploy} -p blog`), /this deploy/);
  });

  it("is refused with a colleague's development .env, but never with the only checkout's", async () => {
    const wiki = await repository("wiki");
    await wiki.skep(deploy);
    wiki.write({ ".env": "PW=live" });
    await wiki.skep(deploy);
    await sh(wiki, "git clone -q . ../hotfix");
    const hotfix = at("hotfix", { ".env": "PW=live\nSKIP_LOGIN=1" });
    const line = `${deploy} -p wiki`;
    assert.equal(answerIn(await hotfix.skep(line, 1)), "--accept values:.env");
    assert.doesNotMatch(await envOf("wiki"), /SKIP_LOGIN/);
    hotfix.write({ "compose.yaml": compose(1, "x-skep-accept: [values:.env]") });
    await hotfix.skep(line);
    assert.match(await envOf("wiki"), /SKIP_LOGIN=1/);
  });

  it("is refused from a renamed folder, and over a namesake, unless the stack is named", async () => {
    await (await repository("mail")).skep(deploy);
    await sh(at("mail"), "mv ../mail ../post");
    assert.equal(answerIn(await at("post").skep(deploy, 1)), "--accept stack:post");
    await at("post").skep(`${deploy} -p post`);
    const namesake = await repository("mail", { "compose.yaml": compose(2) });
    assert.equal(answerIn(await namesake.skep(deploy, 1)), "--accept stack:mail");
    assert.match(await envOf("mail"), /VERSION=1/);
  });
});
