import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import { errorMessage } from "../../../../../../src/base/errors.ts";
import type { FileTable } from "../../../../../../src/manager/common/file-references.ts";
import { withoutSources } from "../../../../../../src/manager/common/file-references.ts";
import { withSource } from "../../../../../../src/platform/secrets/manager/sources.ts";
import { asyncTable } from "../../../../../support/tables.ts";
import { named, ReleaseCluster, step } from "./release-cluster.ts";

/**
 * Plays steps such as "ann a, update b", each an actor and a content:
 * - A checkout's name deploys its private file, or lacks it ("-"). "!" after the name answers, "$" takes the content
 *   from the shell, and "?" makes the deploy fail.
 * - "git" deploys a tracked file, "docker" is `stack deploy`, and "update" is `secret update`.
 * - "upgrade" forgets the sources, "rollback" goes back one release, and "restore" does so with the values.
 * Returns the content after the last step, and what that step said.
 */
async function play(script: string, kind: FileTable = "secret"): Promise<string> {
  const cluster = new ReleaseCluster();
  let said = "";
  for (const [index, text] of script.split(", ").entries()) {
    const [actor = "", content = ""] = text.split(" ");
    said = await act(cluster, kind, actor, content, index).catch(
      (error) => /--accept (values:[\w.]+)/.exec(errorMessage(error))?.[1] ?? Promise.reject(error),
    );
  }
  return `${cluster.view.byName(kind, "shop_key")?.spec?.data} ${said}`.trim();
}

async function act(
  cluster: ReleaseCluster,
  kind: FileTable,
  actor: string,
  content: string,
  index: number,
): Promise<string> {
  const { control, view } = cluster;
  const spec = { ...named("key"), data: Buffer.from(content) };
  const current = view.byName(kind, "shop_key");
  if (actor === "upgrade") {
    await cluster.memory.store.update((tx) => {
      for (const version of [...tx.all(kind)]) tx.update(kind, withoutSources(version));
    });
    return "";
  }
  if (actor === "rollback") return await cluster.deploy({ isRollback: true }).then(() => "");
  if (actor === "restore")
    return await cluster
      .deploy({ isRollback: true, rollbackOptions: { values: "restore" } })
      .then(() => "");
  if (actor === "docker" && !current)
    return await control[kind === "secret" ? "createSecret" : "createConfig"]({ spec }).then(
      () => "",
    );
  if (actor === "docker" || actor === "update") {
    const { id, meta } = must(current, kind);
    const request = {
      version: meta?.version ?? null,
      spec,
      content: { deployedStack: actor === "docker" ? "shop" : "" },
      byHand: { user: "eve", fields: ["content"] },
    };
    const response = await (kind === "secret"
      ? control.updateSecret({ ...request, secretId: id })
      : control.updateConfig({ ...request, configId: id }));
    return response.content?.isKept ? "kept" : "";
  }
  const name = actor.replace(/[!$?]/, "").replace("git", "ann").replace("CI", `CI:/${index}`);
  const file = { name: "key", uid: "0", gid: "0" };
  const container =
    kind === "secret"
      ? { secrets: [{ secretName: "shop_key", file }] }
      : { configs: [{ configName: "shop_key", file }] };
  const own = { table: kind, name: "shop_key", path: actor.endsWith("$") ? "" : "a.key" };
  const { keptFiles } = await cluster.request({
    origin: { place: { checkout: { name } } },
    services: [step("web", actor.endsWith("?") ? "bad" : `web:${index}`, { task: { container } })],
    [`${kind}s`]: content === "-" ? [] : [spec],
    checkoutFacts: { privateContents: actor === "git" ? [] : [own] },
    answers: { names: actor.endsWith("!") ? ["values:a.key"] : [] },
  });
  await cluster.finish();
  return keptFiles?.[`${kind}s`].includes("shop_key") ? "kept" : "";
}

asyncTable("a deploy of a secret", (script: string) => play(script), {
  "applies an edit": ["ann a, ann b", "b"],
  "applies an edit that returns to an earlier content": ["ann a, ann b, ann a", "a"],
  "keeps a manual update": ["ann a, update b, ann a, ann a", "b kept"],
  "keeps it after a deploy without the file": ["ann a, update b, CI -, ann a", "b kept"],
  "keeps it from a new checkout with the stale file": ["ann a, update b, CI a", "b kept"],
  "keeps it from a file in Git": ["git a, update b, git a", "b kept"],
  "keeps it from a file that has caught up once": [
    "ann a, update b, ann b, update c, ann b",
    "c kept",
  ],
  "applies an edit after a manual update": ["ann a, update b, ann c", "c"],
  "keeps another checkout's rotation": ["ann a, CI a, CI b, ann a", "b kept"],
  "keeps it from a checkout that has caught up too late": [
    "ann a, bob a, ann b, ann c, bob b",
    "c kept",
  ],
  "keeps it from a new checkout with a replaced file": ["ann a, upgrade, ann b, bob a", "b kept"],
  "keeps what a rollback has restored": ["ann a, ann b, restore, ann b", "a kept"],
  "asks about a file that has become blank": ["ann a, CI a, CI \n", "a values:a.key"],
  "asks about the edit of an outdated copy": ["ann a, ann b, bob a, bob c", "b values:a.key"],
  "asks about a new checkout's file": ["ann a, bob b", "a values:a.key"],
  "asks although that checkout has deployed without it": ["ann a, bob -, bob b", "a values:a.key"],
  "asks only once": ["ann a, bob! b, bob c", "c"],
  "does not ask the only checkout": ["git a, ann b", "b"],
  "does not ask about the shell": ["ann a, bob$ b", "b"],
  "keeps a manual update from the shell": ["git a, CI$ b, update c, git a, CI$ b", "c kept"],
  "applies an edit again whose deploy failed": ["ann a, ann? b, ann b", "b"],
  "still knows the stale file after that": ["ann a, update b, ann? c, ann a", "b kept"],
  "by Docker keeps a manual update": ["docker a, update b, docker a", "b kept"],
  "by Docker keeps it after a checkout's deploy": ["ann a, update b, docker a", "b kept"],
  "by Docker applies a reverted file": ["docker a, docker b, docker a", "a"],
  "after an upgrade asks no checkout that has the running content": ["ann a, upgrade, CI a", "a"],
  "after an upgrade applies the sender's edit": ["ann a, CI -, upgrade, ann b", "b"],
  "after an upgrade keeps an earlier rotation": ["ann a, update b, CI -, upgrade, ann a", "b kept"],
  "after an upgrade keeps another checkout's": ["ann a, CI! b, upgrade, ann a", "b kept"],
  "after an upgrade knows a file that caught up": [
    "ann a, update b, ann b, upgrade, update c, ann b",
    "c kept",
  ],
  "after an upgrade applies a reverted commit": ["git a, git b, upgrade, git a", "a"],
});

asyncTable("a deploy of a config", (script: string) => play(script, "config"), {
  "keeps a manual update": ["git a, update b, git a", "b kept"],
  "by Docker keeps it too": ["docker a, update b, docker a", "b kept"],
  "applies a reverted commit": ["git a, git b, git a", "a"],
  "applies the commit that was rolled back": ["git a, git b, rollback, git b", "b"],
  "keeps a manual update after a rollback": ["ann a, ann b, rollback, update c, ann b", "c kept"],
  "does so after an upgrade": ["git a, git b, rollback, upgrade, git b", "b"],
});

describe("the sources of a secret", () => {
  it("are in no response", async () => {
    const cluster = new ReleaseCluster();
    await act(cluster, "secret", "ann", "a", 0);
    const digest = must(cluster.view.byName("secret", "shop_key")?.sources?.items[0], "one").digest;
    const { control } = cluster;
    const responses = [
      await control.getSecret({ ref: "shop_key" }),
      await control.listSecrets({}),
      await control.listReleases({ stack: "shop" }),
    ];
    assert.ok(!JSON.stringify(responses).includes(digest));
  });

  it("forget the oldest checkouts, but never the shared source", () => {
    const names = ["shared", ...Array.from({ length: 60 }, (_, index) => `c${index}`)];
    const sources = names.map((name) => ({ name, digest: "" }));
    const kept = sources.reduce<typeof sources>(withSource, []).map(({ name }) => name);
    assert.deepEqual([kept.length, kept[0], ...kept.slice(-2)], [51, "c59", "c10", "shared"]);
  });
});
