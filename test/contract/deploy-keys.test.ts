import assert from "node:assert/strict";
import { chmodSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { singleDigestKeyOf } from "../../src/builder/deploys/migrations/single-digest-key.ts";
import { planBuild } from "../../src/builder/dockerfile/plan-build.ts";
import { parsePlatformText } from "../../src/model/images/image-platform.ts";
import { ContextBench } from "../support/builds/context-bench.ts";
import { projectRoot } from "../support/cluster/test-daemon.ts";

/** The keys come from the code of 0.3.0's builder, on amd64. Releases store such keys, so they must never be renewed. */
const recorded: {
  files: Record<string, string>;
  cases: { name: string; dockerfile: string; query: Record<string, string>; key: string }[];
} = JSON.parse(readFileSync(join(projectRoot, "test/testdata/builds/deploy-keys.json"), "utf8"));

describe("the key of a deploy's build", () => {
  let bench: ContextBench;
  let project: string;
  let umask: number;

  before(async () => {
    umask = process.umask(0o022);
    bench = await ContextBench.start();
    project = bench.write("project", recorded.files);
    chmodSync(join(project, "vendor"), 0o700);
  });
  after(async () => {
    process.umask(umask);
    await bench.stop();
  });

  async function keyOf(dockerfile: string, query = {}, contexts = new Map<string, string>()) {
    let key: string | undefined;
    bench.work = async (inputs, request) => {
      const plan = await planBuild(inputs.dockerfile, {
        ...request,
        contexts: new Map(Object.entries(request.contexts)),
        buildPlatform: parsePlatformText("", "amd64"),
        targetPlatform: request.platform ? parsePlatformText(request.platform, "amd64") : undefined,
        resolveImage: async (name) => {
          const config = { OnBuild: name === "onbuild:1" ? ["COPY docs /docs"] : [] };
          const rootfs = { type: "layers", diff_ids: [] };
          return {
            id: `id of ${name}`,
            rawConfig: { os: "linux", architecture: "amd64", config, rootfs },
          };
        },
      });
      key = await singleDigestKeyOf(request, plan, inputs);
    };
    const call = {
      dockerfile: Buffer.from(dockerfile),
      query: new URLSearchParams(query),
      contexts,
    };
    await bench.build(project, call);
    return key;
  }

  for (const { name, dockerfile, query, key } of recorded.cases) {
    (process.arch === "x64" ? it : it.skip)(`is the stored single digest for ${name}`, async () => {
      assert.equal(await keyOf(dockerfile, query), key);
    });
  }

  it("changes with the files and the image of a named context, and only with those", async () => {
    const more = bench.write("more", { read: "1", unread: "1" });
    const withMore = (value: string) =>
      keyOf("FROM base:1\nCOPY --from=more read /", {}, new Map([["more", value]]));
    const first = await withMore(more);
    assert.equal(await withMore(bench.write("more", { unread: "2" })), first);
    const others = [
      await withMore(bench.write("more", { read: "2" })),
      await withMore("docker-image://a"),
      await withMore("docker-image://b"),
    ];
    assert.equal(new Set([first, ...others]).size, 4);
  });
});
