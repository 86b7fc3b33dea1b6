import assert from "node:assert/strict";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { checkout, idle, VariableStack } from "./variable-stack.ts";

const V = `\${V:-a}`;
const files = { "conf/site.conf": "listen 80", key: "secret", "a/x": "1", "b/x": "2" };
const project = (keys: string, rest = "") =>
  checkout(`services:\n  web: { ${idle}, ${keys} }\n  db: { ${idle} }\n${rest}`, files);

/** The keys of a service and the rest of a file, in which V changes from "a" to "b". */
const applied: Record<string, readonly [string, string?]> = {
  "a tmpfs": [`tmpfs: ["/${V}", /same]`],
  "the path of a volume": [`volumes: ["data:/${V}"]`, "volumes: { data: {} }"],
  "the name of a volume": ["volumes: [data:/data]", `volumes: { data: { name: "v-${V}" } }`],
  "a volume beside the project's files": [
    `volumes: ["data:/${V}", "./conf:/conf:ro", "./state:/state"]`,
    "volumes: { data: {} }",
  ],
  "the name of a network": ["networks: [default, n]", `networks: { n: { name: "n-${V}" } }`],
  "an alias": [`networks: { default: { aliases: ["web-${V}"] } }`],
  "the target of a secret": [
    `secrets: [{ source: k, target: "${V}" }]`,
    "secrets: { k: { file: key } }",
  ],
  "the name of a config": ["configs: [c]", `configs: { c: { name: "c-${V}", content: text } }`],
};

const stored: Record<string, readonly [RegExp, string, string?]> = {
  "a folder of the project": [/files that service web mounts/, `volumes: ["./${V}:/conf:ro"]`],
  "the file of a secret": [
    /files of the stack's secrets/,
    "secrets: [k]",
    `secrets: { k: { file: "${V}/x" } }`,
  ],
  "the name of such a secret": [
    /files of the stack's secrets/,
    "secrets: [k]",
    `secrets: { k: { name: "k-${V}", file: key } }`,
  ],
};

describe("`skep env set` and a deploy", () => {
  let shop: VariableStack;
  const specOf = (name: string) => shop.view.byName("service", `shop_${name}`)?.spec;
  const hasNoChanges = async (line: string) =>
    assert.doesNotMatch(await shop.skep(`${line} --dry-run`), /^[-+~] /m);

  beforeEach(async () => {
    shop = new VariableStack(await ControlDaemon.start());
  });
  afterEach(() => shop.stop());

  for (const [name, [keys, rest]] of Object.entries(applied)) {
    it(`agree on ${name}, and so does a rollback`, async () => {
      const flags = project(keys, rest);
      await shop.skep(`deploy ${flags}`);
      const [web, db] = [specOf("web"), specOf("db")];
      assert.match(await shop.env("set V=b --dry-run"), /~ service shop_web/);
      assert.deepEqual(specOf("web"), web);
      await shop.env("set V=b");
      assert.notDeepEqual(specOf("web"), web);
      assert.deepEqual(specOf("db"), db);
      await hasNoChanges(`deploy ${flags}`);
      assert.match(await shop.skep("rollback shop --to 1 --dry-run"), /~ service shop_web/);
      await hasNoChanges("rollback shop --to 1 --keep-variables");
    });
  }

  for (const [name, [reason, keys, rest]] of Object.entries(stored)) {
    it(`leave ${name} to the deploy`, async () => {
      const flags = project(keys, rest);
      await shop.skep(`deploy ${flags}`);
      const web = specOf("web");
      assert.match(await shop.env("set V=b"), reason);
      assert.deepEqual(specOf("web"), web);
      await shop.skep(`deploy ${flags}`);
      assert.notDeepEqual(specOf("web"), web);
    });
  }

  it("differ in that only the deploy removes a mount or port that was added by hand", async () => {
    await shop.skep(`deploy ${project(`tmpfs: ["/${V}"], ports: ["\${PORT:-80}:80"]`)}`);
    await shop.skep(
      "service update -d --mount-add type=tmpfs,dst=/hand --publish-add 90:90 shop_web",
    );
    await shop.env("set V=b PORT=81");
    assert.deepEqual(
      shop.container()?.mounts.map(({ target }) => target),
      ["/hand", "/b"],
    );
    assert.deepEqual(
      specOf("web")?.endpoint?.ports.map(({ publishedPort }) => publishedPort),
      [90, 81],
    );
  });

  it("refuse an external network that does not exist", async () => {
    await shop.skep("network create -d overlay a");
    await shop.skep(
      `deploy ${project("networks: [n]", `networks: { n: { name: "${V}", external: true } }`)}`,
    );
    assert.match(await shop.env("set V=b", 1), /network "b" is declared as external/);
    assert.equal(shop.view.count("variables"), 0);
  });

  it("give a preview no network of another stack", async () => {
    const flags = project("networks: [n]", `networks: { n: { name: "n-${V}" } }`);
    await shop.skep(`deploy ${flags}`);
    await shop.skep(`deploy ${flags} -p pr1 --expires 1d`);
    assert.match(await shop.skep("env set -p pr1 V=b"), /No service changes/);
    assert.equal(shop.view.byName("network", "n-b"), undefined);
  });

  it("forget a network that no service uses any more", async () => {
    await shop.skep(
      `deploy ${project("networks: [n], hostname: $H", `networks: { n: { name: "n-${V}" } }`)}`,
    );
    await shop.env("set V=b");
    await shop.skep("network rm n-a");
    await shop.env("set H=other");
    assert.equal(shop.view.byName("network", "n-a"), undefined);
  });
});
