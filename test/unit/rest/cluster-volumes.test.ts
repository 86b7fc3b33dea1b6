import assert from "node:assert/strict";
import { stackLabel } from "../../../src/api/syntax/stack-label.ts";
import type { ClusterVolumeJson } from "../../../src/api/wire/cluster-volume.ts";
import type { VolumeCopyInput } from "../../../src/gen/skep/VolumeCopy.ts";
import { featureNames } from "../../../src/model/features/features.ts";
import { ControlDaemon } from "../../support/cluster/control-daemon.ts";
import { aNode } from "../../support/fakes/builders.ts";
import { GuardedApi } from "./access/guarded-api.ts";

/** The volumes on host1, with the services that name them and the stack in their label. */
const volumes: readonly { id: string; users: string[]; stack?: string }[] = [
  { id: "bank_db", users: ["bank_db"], stack: "bank" },
  { id: "ledger", users: [], stack: "shop" },
  { id: "media", users: ["shop_web"] },
  { id: "shop_db", users: ["shop_db"], stack: "shop" },
  { id: "shop_db@bank_report", users: ["bank_report"] },
  { id: "shop_eu_db", users: [] },
  { id: "shop_named_by_bank", users: [], stack: "bank" },
  { id: "shop_uploads", users: ["shop_web"] },
];

function nodeWith(
  id: string,
  copies: readonly VolumeCopyInput[],
  state: "READY_NODE" | "DOWN" = "READY_NODE",
) {
  const inventory = { copies: [...copies], freeBytes: 1e12, address: "10.0.0.1:7947" };
  const description = { hostname: id, volumes: inventory, features: [...featureNames] };
  return aNode({ id, description, status: { state } });
}

describe("the routes of the cluster's volumes", () => {
  let daemon: ControlDaemon;
  let api: GuardedApi;

  beforeEach(async () => {
    daemon = await ControlDaemon.start();
    api = new GuardedApi(daemon, "ci: deploy=shop volume=media\neu: deploy=shop_eu\nbob: read");
    const nameOf = (id: string) => id.split("@")[0] ?? "";
    const copies = volumes.map(({ id }) => ({ id: `copy-${id}`, name: nameOf(id) }));
    const isApart = ({ id }: { id: string }) => id.includes("@");
    daemon.memory.seed(
      "node",
      nodeWith(
        "host1",
        copies.filter((copy) => !isApart(copy)),
      ),
    );
    daemon.memory.seed(
      "node",
      nodeWith("host2", copies.filter(isApart), "DOWN"),
      nodeWith("host3", []),
    );
    for (const { id, users, stack } of volumes) {
      const host = isApart({ id }) ? "host2" : "host1";
      daemon.memory.seed("volume", {
        ...{ id, name: nameOf(id), labels: stack ? { [stackLabel]: stack } : {} },
        users: users.map((service) => ({ service, isCurrent: true })),
        home: { nodeId: host, hostname: host, copyId: `copy-${id}` },
      });
    }
  });
  afterEach(() => daemon.stop());

  const listed = async (user: string, filters = {}) => {
    const path = `/swarm/volumes?filters=${encodeURIComponent(JSON.stringify(filters))}`;
    return (await api.allowed<ClusterVolumeJson[]>(user, `GET ${path}`)).map(({ ID }) => ID);
  };

  const filtered: [filters: object, want: string[]][] = [
    [{ name: ["^bank"] }, ["bank_db"]],
    [{ node: ["host2"] }, ["shop_db@bank_report"]],
    [{ service: ["shop_web"] }, ["media", "shop_uploads"]],
    [{ state: ["unreachable"] }, ["shop_db@bank_report"]],
    [{ policy: ["stay"] }, []],
    [{ dangling: ["true"], label: [`${stackLabel}=shop`] }, ["ledger"]],
  ];
  for (const [filters, want] of filtered) {
    it(`filter by ${JSON.stringify(filters)}`, async () =>
      assert.deepEqual(await listed("bob", filters), want));
  }

  it("show a deployer only the volumes of the own stacks", async () => {
    assert.deepEqual(await listed("ci"), ["ledger", "shop_db", "shop_uploads"]);
    assert.equal((await listed("bob")).length, volumes.length);
  });

  const refused = [
    ["ci", "GET /swarm/volumes/bank_db", "read=bank"],
    ["ci", "DELETE /swarm/volumes/shop_named_by_bank", "deploy=bank"],
    ["ci", "DELETE /swarm/volumes/shop_eu_db", "deploy=shop_eu"],
    ["ci", "POST /swarm/volumes/bank_db/move?node=host3", "deploy=bank"],
    ["ci", "POST /swarm/volumes/media/use?node=host3&empty=1", "admin"],
    ["ci", "POST /swarm/volumes/shop_db@bank_report/use?node=host3&empty=1", "admin"],
    // It would take "media" along.
    ["ci", "POST /swarm/volumes/shop_uploads/move?node=host3", "admin"],
    ["ci", "POST /swarm/volumes/prune", "admin"],
  ] as const;
  for (const [user, line, right] of refused) {
    it(`refuse ${user} to ${line}`, async () =>
      assert.equal(await api.missingRight(user, line), right));
  }

  it("refuse a reader a move", async () => {
    const answer = await api.call("bob", "POST /swarm/volumes/shop_db/move?node=host3");
    assert.equal(answer.status, 403);
    assert.match(answer.text(), /bob lacks the right ."deploy=shop/);
  });

  it("let a deployer move and remove the own volumes, and record that", async () => {
    await api.allowed("ci", "POST /swarm/volumes/shop_db/move?node=host3");
    assert.equal(api.entries.at(-1)?.action, "POST /swarm/volumes/shop_db/move?node=host3");
    const [moving] = await api.allowed<ClusterVolumeJson[]>("ci", "GET /swarm/volumes/shop_db");
    assert.deepEqual([moving?.State, moving?.Transfer?.Hostname], ["moving", "host3"]);
    await api.allowed("ci", "DELETE /swarm/volumes/ledger");
    assert.deepEqual(await listed("ci"), ["shop_db", "shop_uploads"]);
  });

  it("do not let a deployer set the policy of another's volume", async () => {
    const Mounts = [
      {
        Type: "volume",
        Source: "media",
        Target: "/d",
        VolumeOptions: { Labels: { "skep.volume": "cache" } },
      },
    ];
    const spec = {
      Name: "shop_x",
      Labels: { [stackLabel]: "shop" },
      TaskTemplate: { ContainerSpec: { Image: "web", Mounts } },
    };
    assert.equal(await api.missingRight("ci", "POST /services/create", spec), "admin");
  });

  const mounting = (Source: string) => ({
    Name: "shop_x",
    Labels: { [stackLabel]: "shop" },
    TaskTemplate: {
      ContainerSpec: { Image: "web", Mounts: [{ Type: "volume", Source, Target: "/d" }] },
    },
  });

  it("count a volume's label before its name when a deployer mounts it", async () => {
    const missing = (source: string) =>
      api.missingRight("ci", "POST /services/create", mounting(source));
    assert.equal(await missing("shop_named_by_bank"), "volume=shop_named_by_bank");
    assert.equal(await missing("shop_named_{{.Node.Hostname}}"), "admin");
    await api.allowed("ci", "POST /services/create", mounting("ledger"));
  });

  const readable: [name: string, id: string, want: string[]][] = [
    ["an own volume, but not those of its last owner", "shop_db", ["", "shop"]],
    ["a removed volume with its name", "shop_gone", ["", "shop"]],
    ["a removed volume that had its label", "gone", ["shop"]],
  ];
  for (const [name, id, want] of readable) {
    it(`give a deployer the backups of ${name}`, async () => {
      const facts = {
        volumeId: id,
        pair: "",
        timeMs: 0,
        isForeign: false,
        hostname: "",
        sizeBytes: 0,
        diskBytes: 0,
        companions: [],
      };
      const volumeBackups = async () =>
        ["", "shop", "bank"].map((stack) => ({ ...facts, id: stack, stack }));
      const forgotten: string[] = [];
      const forgetBackups = async (_: string, chosen: { id: string }[]) =>
        forgotten.push(...chosen.map((one) => one.id));
      Object.assign(daemon.served.node, {
        repository: { ...daemon.served.node.repository, volumeBackups, forgetBackups },
      });
      const forget = `DELETE /swarm/volumes/${id}/backups`;
      for (const user of ["bob", "ci"]) assert.equal(await api.missingRight(user, forget), "admin");
      await api.allowed("root", forget);
      assert.deepEqual(forgotten, ["", "shop", "bank"]);
      const backups = await api.allowed<{ ID: string }[]>("ci", `GET /swarm/volumes/${id}/backups`);
      assert.deepEqual(
        backups.map(({ ID }) => ID),
        want,
      );
    });
  }

  const wrong = [
    ["GET /swarm/volumes/nosuch", 404, /^no node has a volume nosuch/],
    ['GET /swarm/volumes?filters={"state":["fine"]}', 400, /state=fine': use ready, /],
    ["POST /swarm/volumes/shop_db/move", 400, /parameter node is missing/],
    ["POST /swarm/volumes/shop_db/move?node=nosuch", 404, /^node nosuch not found/],
    ["DELETE /swarm/volumes/ledger?copy=", 400, /parameter copy is empty/],
    ["DELETE /swarm/volumes/shop_db", 409, /^volume shop_db cannot be removed: service shop_db/],
    [
      "DELETE /nodes/host2",
      400,
      /host2 has the only valid copy of volume shop_db@bank_report.*--force/,
    ],
  ] as const;
  for (const [line, status, want] of wrong) {
    it(`answer ${line} with ${status}`, async () => {
      const answer = await api.call("root", line);
      assert.match(JSON.parse(answer.text()).message, want);
      assert.equal(answer.status, status);
    });
  }

  it("let the node with an only copy be removed by force", async () => {
    await api.allowed("root", "DELETE /nodes/host2?force=1");
  });

  it("let a node be removed whose host has joined again", async () => {
    daemon.memory.seed(
      "node",
      nodeWith("again", [{ id: "copy-shop_db@bank_report", name: "shop_db" }]),
    );
    await api.allowed("root", "DELETE /nodes/host2");
  });
});
