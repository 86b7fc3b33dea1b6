import assert from "node:assert/strict";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { checkout, fileIn, VariableStack } from "./variable-stack.ts";

const web = {
  image: "images.test/a:1",
  command: ["serve", "now"],
  entrypoint: "init",
  user: "app",
  working_dir: "/app",
  hostname: "app",
  init: false,
  stop_signal: "SIGINT",
  stop_grace_period: "5s",
  restart: "always",
  environment: { A: "b" },
  labels: { a: "b" },
  ports: ["8080:80"],
  dns: ["10.0.0.1"],
  extra_hosts: ["db:10.0.0.2"],
  cap_drop: ["CHOWN"],
  sysctls: { "net.core.somaxconn": "100" },
  tmpfs: ["/tmp"],
  volumes: [{ type: "volume", source: "data", target: "/data" }],
  healthcheck: { test: "check", interval: "5s" },
  logging: { driver: "local", options: { "max-size": "1m" } },
  "x-routes": ["shop.test:80"],
  deploy: {
    replicas: 0,
    endpoint_mode: "vip",
    update_config: { order: "start-first" },
    resources: { limits: { memory: "64m" } },
    placement: { constraints: ["node.role == manager"] },
  },
};
const words = "file service stack deploy true with release".split(" ");
const project = (service: unknown) =>
  checkout(`services: ${JSON.stringify({ web: service })}\nvolumes: { data: {} }`);

/** Copies of `value`, in each of which `text` replaces one scalar. */
function variants(value: unknown, text: string): unknown[] {
  if (typeof value !== "object" || value === null) return [text];
  return Object.entries(value).flatMap(([key, child]) =>
    variants(child, text).map((variant) =>
      Array.isArray(value)
        ? Object.assign([...value], { [key]: variant })
        : { ...value, [key]: variant },
    ),
  );
}

describe("the output of a deploy with stored values", function () {
  this.timeout(240_000);
  let shop: VariableStack;
  let projects: string[];
  const dryRuns = async (variables: string) => {
    await shop.env(`set --no-deploy ${variables}`);
    const outputs: string[] = [];
    for (const flags of projects)
      for (const format of ["", " --format json"]) {
        const line = `deploy ${flags} --dry-run --show-values${format}`;
        outputs.push((await shop.daemon.skep(...line.split(" "))).output);
      }
    return outputs;
  };

  before(() => {
    projects = variants(web, "$V").map(project);
  });
  beforeEach(async () => {
    shop = new VariableStack(await ControlDaemon.start());
    await shop.skep(`deploy ${project(web)}`);
  });
  afterEach(() => shop.stop());

  it("shows no value in any field, whether it is valid there or not", async () => {
    for (const value of ["Hunter22", "/hunter/22", 'hunter"22:{{']) {
      const output = (await dryRuns(`V=${value}`)).join("\n");
      assert.deepEqual(output.match(/.*hunter.*/gi), null);
      assert.ok(output.split("(hidden)").length > projects.length, output);
    }
  });

  it("hides one of Skep's words in any field as it hides any other value", async () => {
    const want = await dryRuns("V=zqxj");
    for (const word of ["file", "with"]) assert.deepEqual(await dryRuns(`V=${word}`), want);
  });

  it("keeps Skep's sentences if the values are words of them", async () => {
    const assignments = (suffix: string) =>
      words.map((word, index) => `W${index}=${word}${suffix}`).join(" ");
    const want = await dryRuns(`V=zqxj ${assignments("zqxj")}`);
    assert.deepEqual(await dryRuns(assignments("")), want);
  });

  it("names the file of an import that has the value file", async () => {
    const flags = checkout("services: { web: { image: a, env_file: .env } }", {
      ".env": "SESSION_DRIVER=file",
    });
    assert.match(await shop.env(`import ${fileIn(flags, ".env")} --as .env`), /as its file \.env/);
  });
});
