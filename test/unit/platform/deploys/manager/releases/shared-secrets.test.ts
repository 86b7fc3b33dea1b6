import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import type { ContentChange } from "../../../../../../src/gen/skep/ContentChange.ts";
import type { HandEdit } from "../../../../../../src/gen/skep/HandEdit.ts";
import { changeContent } from "../../../../../../src/platform/deploys/manager/file-rollout.ts";
import { completeObject } from "../../../../../../src/store/object-codecs.ts";
import { aServiceSpec } from "../../../../../support/fakes/builders.ts";
import { aFile, aNamedService, stateWith } from "../../../../../support/fakes/states.ts";
import { having, partOf, table } from "../../../../../support/tables.ts";
import { named, ReleaseCluster, step } from "./release-cluster.ts";

const taskWith = (secretId: string) => ({
  container: {
    image: "web:1",
    secrets: [{ secretId, secretName: "shop_key", file: { name: "key", uid: "0", gid: "0" } }],
  },
});

table(
  "the new content of a secret",
  ({ text = "new", ...change }: Partial<ContentChange> & { text?: string }) => {
    const stored = completeObject("secret", aFile("shop_key", "old"));
    const service = ["shop_web", "other"].map((name) =>
      aNamedService(name, { task: taskWith(stored.id) }),
    );
    const requested = must(completeObject("secret", aFile("shop_key", text)).spec, "the spec");
    return changeContent(
      stateWith({ secret: [stored], service }),
      { table: "secret", stored, requested, byHand: null, nowMs: 0, newId: () => "next" },
      { deployedStack: "", isLimited: false, serviceIds: [], ...change },
    ).content;
  },
  {
    "reaches all users": [
      {},
      { isChanged: true, updatedServices: ["other", "shop_web"], keptServices: [] },
    ],
    "leaves a stack's services to its deploy": [
      { deployedStack: "shop" },
      having({ updatedServices: ["other"], keptServices: [] }),
    ],
    "reaches only the allowed services": [
      { isLimited: true, serviceIds: ["other"] },
      having({ updatedServices: ["other"], keptServices: ["shop_web"] }),
    ],
    "is reported if it is the same": [{ text: "old" }, having({ isChanged: false })],
    "is passed over by a deploy if it is the same": [
      { text: "old", deployedStack: "shop" },
      undefined,
    ],
  },
);

describe("a release that changes the secret of an outside service", () => {
  const shop = (text: string) => ({
    services: [step("web", "web:1", { task: taskWith("") })],
    secrets: [{ ...named("key"), data: Buffer.from(text) }],
  });
  for (const [isLimited, fate] of [
    [false, "is updated when the release has succeeded"],
    [true, "keeps the former content"],
  ] as const) {
    it(`warns that it ${fate}`, async () => {
      const cluster = new ReleaseCluster();
      const { files } = await cluster.deploy(shop("old"));
      const task = taskWith(must(files[0], "the secret").id);
      await cluster.control.createService({
        spec: aServiceSpec({ annotations: { name: "other" }, task }),
      });
      const { warnings } = await cluster.request({ ...shop("new"), isLimited, isDryRun: true });
      assert.deepEqual(warnings, [`service other also uses the secret shop_key, and ${fate}`]);
    });
  }
});

table(
  "the new content of a config",
  (text: string) => {
    const stored = completeObject("config", {
      id: "id-a",
      spec: {
        annotations: { name: "a", labels: { "com.docker.stack.namespace": "shop" } },
        data: Buffer.from("old"),
      },
    });
    const configs = ["a", "b"].map((name) => ({
      configId: `id-${name}`,
      configName: name,
      file: { name },
    }));
    const tx = stateWith({
      config: [stored, aFile("b")],
      service: [aNamedService("web", { task: { container: { configs } } })],
      release: [{ id: "r", stack: "shop", number: 1, files: [{ name: "a" }] }],
    });
    const requested = { ...must(stored.spec, "the spec"), data: Buffer.from(text) };
    changeContent(
      tx,
      {
        table: "config",
        stored,
        requested,
        byHand: partOf<HandEdit>({ fields: ["content"] }),
        nowMs: 0,
        newId: () => "next",
      },
      { deployedStack: "", isLimited: false, serviceIds: [] },
    );
    return {
      ids: tx.get("service", "web")?.spec?.task?.container?.configs.map(({ configId }) => configId),
      notes: tx.get("release", "r")?.byHand?.changes.length ?? 0,
    };
  },
  {
    "replaces only that config, and is noted as a change by hand": [
      "new",
      { ids: ["next", "id-b"], notes: 1 },
    ],
    "leaves no trace if it is the same": ["old", { ids: ["id-a", "id-b"], notes: 0 }],
  },
);
