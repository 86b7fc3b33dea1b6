import assert from "node:assert/strict";
import { stackLabel } from "../../../../../../src/api/syntax/stack-label.ts";
import { must } from "../../../../../../src/base/assert.ts";
import type { MountInput } from "../../../../../../src/gen/skep/Mount.ts";
import type { ReleaseStepInput } from "../../../../../../src/gen/skep/ReleaseStep.ts";
import type { ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import { dataChangesOf } from "../../../../../../src/platform/storage/manager/handover/left-behind.ts";
import { aServiceSpec } from "../../../../../support/fakes/builders.ts";
import {
  aNamedService,
  aTaskSpecMounting,
  stateWith,
} from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";
import { named, ReleaseCluster, step } from "../../../deploys/manager/releases/release-cluster.ts";
import { share, writer } from "../../../deploys/manager/releases/writers.ts";

const own = (stack: string, more: MountInput = {}) =>
  share("v", { ...more, volume: { labels: { [stackLabel]: stack } } });
const db = writer("db", "store:16", own("shop"));
const web = step("web", "shop-web");
const staged = (name: string, image: string, mount: MountInput) =>
  writer(name, image, mount, named(name, "staging"));
const stagedWeb = step("web", "staging-web", named("web", "staging"));
const withMounts = (...mounts: MountInput[]) =>
  step("db", "store:16", { task: { container: { image: "store:16", mounts } } });
const nothing = /^$/;

describe("an edit that concerns data", () => {
  const cluster = new ReleaseCluster();
  before(() => cluster.deploy({ services: [db, web] }));
  const answerTo = (services: readonly ReleaseStepInput[], more = {}) =>
    cluster.request({ services: [...services], isDryRun: true, ...more }).then(
      ({ warnings }) => warnings.filter((text) => /left behind| write /.test(text)).join("\n"),
      (error: Error) => `refused: ${error.message}`,
    );

  for (const [name, services, want] of [
    [
      "another volume",
      [writer("db", "store:16", "w")],
      /^service shop_db gets volume w at \/data instead of volume v: .*--to 1` returns to it$/,
    ],
    [
      "a subpath",
      [writer("db", "store:16", share("v", { volume: { subpath: "a" } }))],
      /gets volume v\/a .* instead of volume v:/,
    ],
    [
      "a folder",
      [writer("db", "store:16", { type: "BIND", source: "/srv", target: "/data/" })],
      /gets folder \/srv .* instead of volume v:/,
    ],
    [
      "new names for service and volume",
      [writer("pg", "store:16", "w")],
      /^service shop_pg gets volume w .* instead of volume v:/,
    ],
    ["a lost mount", [step("db", "store:16")], /no longer has volume v at \/data/],
    ["a renamed service", [writer("pg", "store:16", own("shop"))], nothing],
    [
      "a handover",
      [step("db", "store:16"), writer("pg", "store:16", own("shop"))],
      /^service shop_db no longer has volume v .*`skep stack rollback shop --to 1`/,
    ],
    [
      "another path",
      [writer("db", "store:16", own("shop", { target: "/db" }))],
      /no longer has volume v at \/data/,
    ],
    [
      "a mount that only reads",
      [writer("db", "store:16", own("shop", { readOnly: true }))],
      nothing,
    ],
    [
      "a mount below",
      [withMounts(own("shop"), share("up", { target: "/data/up" }))],
      /gets volume up at \/data\/up: whatever it has written there is left behind in v;.* returns to it$/,
    ],
    [
      "a part of the volume",
      [withMounts(share("v", { target: "/data/a", volume: { subpath: "a" } }))],
      /all outside \/data\/a is left behind/,
    ],
    ["a removed service", [web], nothing],
  ] as const) {
    it(`gets ${want === nothing ? "no" : "a"} warning for ${name}`, async () => {
      assert.match(await answerTo(services), want);
      const { dataChanges } = await cluster.request({ services: [...services], isDryRun: true });
      assert.match(dataChanges?.texts.join("\n") ?? "", want);
    });
  }

  for (const [constraint, want] of [
    ["node.id==node2", /^refused: service shop_user\d cannot share volume files with shop_user/],
    ["node.id!=node2", nothing],
  ] as const) {
    it(`is ${want === nothing ? "accepted" : "refused"} for a new volume on node1, and another user with ${constraint}`, async () => {
      const mount = { type: "VOLUME", source: "files", target: "/files" } as const;
      const services = ["node.id==node1", constraint].map((one, at) =>
        writer(`user${at}`, "app", mount, { task: { placement: { constraints: [one] } } }),
      );
      assert.match(await answerTo([db, ...services]), want);
    });
  }

  const refused = /^refused: stack staging is a second copy of stack shop.*volume v.*external/;
  const warned =
    /^service staging_\w+ will write volume v, which service shop_db of stack shop writes too/;
  for (const [name, services, want] of [
    ["a second copy", [staged("db", "store:17", own("staging")), stagedWeb], refused],
    [
      "a copy that is a rename ahead",
      [staged("pg", "store:16", own("staging")), stagedWeb],
      refused,
    ],
    ["a copy with an external volume", [staged("db", "store:16", share("v")), stagedWeb], warned],
    ["another project", [staged("dump", "store:16", own("staging"))], warned],
    ["a reader", [staged("db", "store:16", own("staging", { readOnly: true }))], nothing],
  ] as const) {
    it(`is judged in another stack for ${name}`, async () => {
      assert.match(await answerTo(services, { stack: "staging" }), want);
    });
  }

  it("is refused if a renamed service would stay", async () => {
    const answer = await answerTo([writer("pg", "store:16", "v")], { prune: "none" });
    assert.match(
      answer,
      /^refused: service shop_pg would write volume v beside service shop_db.*--prune/,
    );
  });

  it("does not take a service without tasks for a renamed one", async () => {
    const create = async (name: string, replicas: number) => {
      const spec = { ...writer(name, "store:16", "v").spec, replicated: { replicas } };
      return (await cluster.control.createService({ spec })).warnings.join();
    };
    assert.doesNotMatch(await create("tool", 0), /same program/);
    assert.match(await create("twin", 1), /same program/);
  });

  it("leaves a second copy alone that has the volume already", async () => {
    const copy = staged("db", "store:17", own("staging"));
    await assert.rejects(cluster.control.createService({ spec: copy.spec ?? {} }), /second copy/);
    await cluster.control.createService({
      spec: staged("db", "store:16", share("v")).spec ?? {},
    });
    assert.match(await answerTo([copy], { stack: "staging" }), nothing);
  });
});

describe("a preview that mounts the data of production", () => {
  const folder = (target: string) => ({ type: "BIND", source: "/srv/db", target }) as const;
  const ofPostgres = folder("/var/lib/postgresql/data");
  const on = (node: string) => ({ task: { placement: { constraints: [`node.id==${node}`] } } });
  const forced = { [stackLabel]: "staging", "skep.second-writer": "true" };
  const rows: [string, image: string, MountInput, ServiceSpecInput, isRefused: boolean][] = [
    ["PostgreSQL in a folder", "postgres:16", ofPostgres, {}, true],
    [
      "MariaDB in an external volume",
      "mariadb",
      { type: "VOLUME", source: "v", target: "/var/lib/mysql/" },
      {},
      true,
    ],
    ["a database in its own image", "team/db", ofPostgres, {}, true],
    ["Redis on a share, from another node", "redis:7", share("v"), on("node2"), true],
    ["the same path of another node", "postgres:16", ofPostgres, on("node2"), false],
    ["a folder for dumps", "postgres:16", folder("/backups"), {}, false],
    ["uploads", "nginx", folder("/data"), {}, false],
    [
      "a server with the label",
      "postgres:16",
      ofPostgres,
      { annotations: { name: "staging_db", labels: forced } },
      false,
    ],
  ];
  for (const [name, image, mount, more, isRefused] of rows) {
    it(`is ${isRefused ? "refused" : "warned"} for ${name}`, async () => {
      const cluster = new ReleaseCluster();
      const { spec } = writer("db", image, mount, on("node1"));
      await cluster.control.createService({ spec: spec ?? {} });
      const services = [writer("db", image, mount, { ...named("db", "staging"), ...more })];
      const answer = cluster.request({ stack: "staging", services, isDryRun: true });
      if (isRefused)
        await assert.rejects(answer, /second database server.*skep.second-writer=true/);
      else assert.match((await answer).warnings.join(), /of stack shop writes too/);
    });
  }
});

table(
  "a read-only mount that is taken away",
  ({ source, isShared }: { source: string; isShared?: true }) => {
    const task = aTaskSpecMounting(source, { readOnly: true });
    const old = aNamedService("shop_db", { task });
    const spec = aServiceSpec(named("db"));
    const others = isShared ? [aServiceSpec({ ...named("web"), task })] : [];
    return dataChangesOf(stateWith({ service: [old] }), {
      stack: "shop",
      before: [must(old.spec, "the spec"), ...others],
      after: [spec, ...others],
      requested: [spec],
      isWholeStack: true,
    });
  },
  {
    "leaves the stack's volume behind": [
      { source: "shop_v" },
      having([{ isLeftBehind: true, text: /no longer has volume shop_v/ }]),
    ],
    "leaves nothing behind that another service mounts": [{ source: "shop_v", isShared: true }, []],
    "leaves nothing behind of another stack": [{ source: "blog_v" }, []],
  },
);
