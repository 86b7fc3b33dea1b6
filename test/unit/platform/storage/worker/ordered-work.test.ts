import { stackLabel } from "../../../../../src/api/syntax/stack-label.ts";
import { policyLabel } from "../../../../../src/api/syntax/volume-labels.ts";
import type { HomeOrder } from "../../../../../src/gen/skep/HomeOrder.ts";
import type { VolumeOrder } from "../../../../../src/gen/skep/VolumeOrder.ts";
import { groupBackupCommands } from "../../../../../src/platform/backups/worker/command-groups.ts";
import { mayAdvance } from "../../../../../src/platform/storage/worker/commands/generations.ts";
import { describeCopy } from "../../../../../src/platform/storage/worker/commands/inventory.ts";
import {
  type CopyInfo,
  nextCopyStep,
} from "../../../../../src/platform/storage/worker/commands/next-copy-step.ts";
import {
  type VolumePartsDeps,
  volumesPart,
} from "../../../../../src/platform/wiring/worker/volume-parts.ts";
import type { AssignmentSet } from "../../../../../src/worker/agent/assignment-set.ts";
import type { Copy } from "../../../../../src/worker/volumes/copies/copy.ts";
import { type Parts, partOf, table } from "../../../../support/tables.ts";

const ordered = (...orders: Parts<VolumeOrder>[]) =>
  orders.map((order) => partOf<VolumeOrder>({ setAsideCopyIds: [], discardCopyIds: [], ...order }));
const member = (id: string) => ({
  repository: {},
  backup: { id, group: { id: "g", volumeIds: ["data", "log"] } },
});

table(
  "a node begins",
  (orders: VolumeOrder[]) =>
    [...groupBackupCommands(orders)].map(([key, group]) => [key, group.length]),
  {
    "a single backup": [ordered({ repository: {}, backup: { id: "b" } }), [["b", 1]]],
    "none without the repository": [ordered({ backup: { id: "b" } }), []],
    "none for a restore": [ordered({ repository: {} }), []],
    "a whole group at once": [ordered(member("a"), member("b")), [["g", 2]]],
    "no part of a group": [ordered(member("a")), []],
  },
);

table(
  "a copy",
  ([state, order, isBusy = false]: [CopyInfo["state"], Parts<VolumeOrder>, boolean?]) =>
    nextCopyStep(
      ordered(order),
      [partOf<CopyInfo>({ id: "c", state, isSealed: false })],
      () => isBusy,
    )?.kind,
  {
    "is activated as the new home": [
      ["COPY_ASIDE", { home: { copyId: "c", activate: true } }],
      "activate",
    ],
    "is not while it is read": [
      ["COPY_ASIDE", { home: { copyId: "c", activate: true } }, true],
      undefined,
    ],
    "is not in place of another": [
      ["COPY_ASIDE", { home: { copyId: "d", activate: true } }],
      undefined,
    ],
    "is deleted on order": [["COPY_ASIDE", { discardCopyIds: ["c"] }], "discard"],
    "stays while it is received": [["COPY_INCOMING", { receive: { copyId: "c" } }], undefined],
    "is deleted once another is received": [
      ["COPY_INCOMING", { receive: { copyId: "d" } }],
      "discard",
    ],
    "is sealed for its last pass": [
      ["COPY_ACTIVE", { send: { copyId: "c", stage: "STAGE_FINAL" } }],
      "seal",
    ],
    "is not for that of another": [
      ["COPY_ACTIVE", { send: { copyId: "d", stage: "STAGE_FINAL" } }],
      undefined,
    ],
  },
);

const first = { generation: 1 };

table(
  "a generation may advance",
  ([home, copy]: [Parts<HomeOrder>, Parts<CopyInfo>]) =>
    mayAdvance(
      ordered({ home: { copyId: "c", ...home } }),
      partOf<CopyInfo>({ id: "c", state: "COPY_ACTIVE", ...copy }),
    ),
  {
    "once the leader has recorded it": [[first, first], true],
    "not in an outdated copy": [[{ generation: 2 }, first], false],
    "not in another copy": [[first, { ...first, id: "d" }], false],
    "not in a copy that is set aside": [[first, { ...first, state: "COPY_ASIDE" }], false],
    "not if there is none": [[{}, {}], false],
  },
);

table(
  "a node follows its orders",
  ([isComplete, isNew]: [boolean, boolean]) => {
    let isFollowed = false;
    const follow = () => {
      isFollowed = true;
    };
    volumesPart(partOf<VolumePartsDeps>({ agent: { follow } })).assigned?.(
      partOf<AssignmentSet>({ isComplete, volume: new Map() }),
      () => isNew,
    );
    return isFollowed;
  },
  {
    "when they change": [[true, true], true],
    "not while some are missing": [[false, true], false],
    "not when other assignments change": [[true, false], false],
  },
);

table(
  "a node reports of a copy's labels",
  (labels: Record<string, string>) =>
    Object.keys(describeCopy(partOf<Copy>({ labels, sinceMs: 0 }), 0, []).labels),
  {
    "those of Skep and of stacks": [
      { "skep.a": "", [stackLabel]: "shop", other: "" },
      ["skep.a", stackLabel],
    ],
    "the policy, if not all fit": [
      { "skep.a": "x".repeat(2_030), [policyLabel]: "cache" },
      [policyLabel],
    ],
  },
);
