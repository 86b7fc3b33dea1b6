import assert from "node:assert/strict";
import { must } from "../../../../../src/base/assert.ts";
import { errorMessage } from "../../../../../src/base/errors.ts";
import type { NodeInput } from "../../../../../src/gen/skep/Node.ts";
import type { VolumeInput } from "../../../../../src/gen/skep/Volume.ts";
import type { VolumeInventoryInput } from "../../../../../src/gen/skep/VolumeInventory.ts";
import { featureNames } from "../../../../../src/model/features/features.ts";
import { toTimestamp } from "../../../../../src/model/time.ts";
import { backupCommandFor } from "../../../../../src/platform/backups/manager/backup-command.ts";
import {
  backupDueMsOf,
  planBackup,
} from "../../../../../src/platform/backups/manager/plan-backup.ts";
import { restoreTarget } from "../../../../../src/platform/backups/manager/restore-target.ts";
import { completeObject } from "../../../../../src/store/object-codecs.ts";
import { aCluster, aNode } from "../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../support/fakes/memory-proposer.ts";
import { stateWith } from "../../../../support/fakes/states.ts";

interface Given {
  readonly volume?: VolumeInput;
  readonly home?: NodeInput;
  readonly inventory?: VolumeInventoryInput;
  readonly noRepository?: boolean;
}

const nowMs = Date.parse("2026-03-01T12:30Z");
const ago = (seconds: number) => toTimestamp(nowMs - seconds * 1000);
const features = [...featureNames];
const hourly = { "skep.backup": "@hourly", "skep.backup.keep": "2" };
const down = { status: { state: "DOWN" } } as const;
const running = { backups: { run: { id: "b1", nodeId: "n1", copyId: "c1" } } };
const final = (kind: "TRANSFER_MOVE" | "TRANSFER_RESTORE") =>
  ({ transfer: { kind, stage: "STAGE_FINAL", toNodeId: "n2" } }) as const;

function stage({ volume, home, inventory, noRepository }: Given) {
  const memory = createMemoryStore();
  const repository = { id: "r", spec: { location: "/r" } };
  memory.seed("cluster", aCluster(noRepository ? {} : { repository }));
  const node = (id: string, volumes: VolumeInventoryInput, more: NodeInput = {}) =>
    memory.seed("node", aNode({ id, description: { hostname: id, volumes, features }, ...more }));
  node("n1", { copies: [{ id: "c1", name: "data" }], freeBytes: 100, ...inventory }, home);
  node("n2", { freeBytes: 200 });
  node("n3", { freeBytes: 300 });
  const place = { nodeId: "n1", copyId: "c1", hostname: "n1" };
  memory.seed(
    "volume",
    completeObject("volume", { id: "data", name: "data", home: place, ...volume }),
  );
  const view = memory.store.view();
  return { view, volume: must(view.get("volume", "data"), "the volume") };
}

describe("the plan of a volume's backups", () => {
  const due = { labels: hourly, backups: { triedAt: ago(99_999) } };
  const failed = (failures: number, seconds: number) => ({
    labels: hourly,
    backups: { triedAt: ago(seconds), failedAt: ago(seconds), failures },
  });
  const cases: [name: string, given: Given, want: RegExp][] = [
    ["does nothing without a schedule", {}, /^stays$/],
    ["begins a requested backup", { volume: { backups: { requestedId: "b1" } } }, /^runs b1$/],
    [
      "waits for its time",
      { volume: { labels: hourly, backups: { triedAt: ago(60) } } },
      /^stays$/,
    ],
    ["makes up for missed times", { volume: due }, /^runs new$/],
    ["tries again after a failure", { volume: failed(1, 30) }, /^runs new$/],
    ["waits longer after several", { volume: failed(3, 119) }, /^stays$/],
    ["fails without a repository", { volume: due, noRepository: true }, /no repository/],
    ["fails while the node is down", { volume: due, home: down }, /n1 is down/],
    [
      "fails without restic",
      { volume: due, inventory: { missingPrograms: ["restic"] } },
      /apt install restic/,
    ],
    [
      "fails without rsync",
      { volume: due, inventory: { missingPrograms: ["rsync"] } },
      /apt install rsync/,
    ],
    ["fails on a copy that is gone", { volume: due, inventory: { copies: [] } }, /no longer on/],
    [
      "shows a schedule that cannot be read",
      { volume: { labels: { "skep.backup": "x" } } },
      /as cron/,
    ],
    ["waits for a first copy", { volume: { ...due, home: { nodeId: "n2" } } }, /^stays$/],
    ["waits for a transfer's end", { volume: { ...due, ...final("TRANSFER_MOVE") } }, /^stays$/],
    ["lets a backup run", { volume: running }, /^stays$/],
    [
      "records its result",
      { volume: running, inventory: { backups: [{ id: "b1", result: { at: ago(5) } }] } },
      /^done$/,
    ],
    [
      "records its failure",
      { volume: running, inventory: { backups: [{ id: "b1", failure: "full" }] } },
      /^node n1: full$/,
    ],
    [
      "ignores the report of another",
      { volume: running, inventory: { backups: [{ id: "b0", failure: "full" }] } },
      /^stays$/,
    ],
    ["gives it up with its node", { volume: running, home: down }, /went down/],
    [
      "begins again after a move",
      { volume: { ...running, ...final("TRANSFER_MOVE") } },
      /^queues b1$/,
    ],
    ["fails for a restore", { volume: { ...running, ...final("TRANSFER_RESTORE") } }, /replaced/],
    [
      "lets one go on that has its copy",
      {
        volume: { ...running, ...final("TRANSFER_RESTORE") },
        inventory: { backups: [{ id: "b1", phase: "BACKUP_UPLOADING" }] },
      },
      /^stays$/,
    ],
  ];
  for (const [name, given, want] of cases) {
    it(name, () => {
      const { view, volume } = stage(given);
      const context = { nowMs, newId: () => "new" };
      const next = planBackup(view, volume, context);
      const queued = next?.requestedId && `queues ${next.requestedId}`;
      const text = next?.run ? `runs ${next.run.id}` : queued || next?.error || "done";
      assert.match(next === undefined ? "stays" : text, want);
      assert.equal(
        planBackup(view, { ...volume, backups: next ?? volume.backups }, context),
        undefined,
      );
    });
  }
});

describe("the first backup of a volume", () => {
  const setAt = (minutes: number) => ({ repository: { status: { prunedAt: ago(-60 * minutes) } } });
  for (const [name, schedule, cluster, minutes] of [
    ["soon after its creation", "@daily", setAt(-60), 5],
    ["soon after the swarm has got a repository", "@daily", setAt(20), 25],
    ["by a schedule that comes earlier", "*/2 * * * *", setAt(-60), 2],
    ["by its schedule without a repository", "@hourly", {}, 30],
  ] as const) {
    it(`is due ${name}`, () => {
      const given = { labels: { "skep.backup": schedule }, meta: { createdAt: ago(0) } };
      const view = stateWith({ cluster: [aCluster(cluster)] });
      assert.equal(backupDueMsOf(view, completeObject("volume", given)), nowMs + minutes * 60_000);
    });
  }
});

describe("the orders for backups", () => {
  const cases: [name: string, volume: VolumeInput, withKeys: string[], keep?: string][] = [
    ["no node has the keys between backups", {}, []],
    ["only the node of a backup has them", running, ["n1"], "2"],
    [
      "a restore's target has them, and nothing expires",
      { ...running, ...final("TRANSFER_RESTORE") },
      ["n1", "n2"],
      "",
    ],
    ["a move's target does not", final("TRANSFER_MOVE"), []],
  ];
  for (const [name, given, withKeys, keep] of cases) {
    it(name, () => {
      const { view, volume } = stage({ volume: { labels: hourly, ...given } });
      const order = (id: string) => backupCommandFor(view, volume, id);
      assert.deepEqual(
        ["n1", "n2", "n3"].filter((id) => order(id).repository),
        withKeys,
      );
      assert.equal(order("n1").backup?.keep, keep);
    });
  }
});

describe("the node of a restore", () => {
  const cases: [name: string, given: Given, bytes: number, wanted: string, want: RegExp][] = [
    ["is the home", {}, 50, "", /^n1$/],
    ["is the one that the user wants", {}, 50, "n2", /^n2$/],
    ["has the most room if the home is down", { home: down }, 50, "", /^n3$/],
    ["is not changed silently for lack of room", {}, 150, "", /n1 has 100B free.*--node/],
    ["must be up", { home: down }, 50, "n1", /n1 is not connected/],
    ["may be none", { home: down }, 500, "", /n3 has 300B free.*n2 has 200B free/],
  ];
  for (const [name, given, bytes, wanted, want] of cases) {
    it(name, async () => {
      const { view, volume } = stage(given);
      const choose = async () =>
        restoreTarget(
          view,
          volume,
          { kind: "TRANSFER_RESTORE", diskBytes: bytes },
          view.get("node", wanted),
        ).id;
      assert.match(await choose().catch(errorMessage), want);
    });
  }
});
