import { policyLabel } from "../../../../src/api/syntax/volume-labels.ts";
import type { VolumeCopy } from "../../../../src/gen/skep/VolumeCopy.ts";
import { limitCopies } from "../../../../src/platform/storage/worker/commands/inventory.ts";
import {
  receiverArguments,
  transportOf,
} from "../../../../src/platform/storage/worker/rsync/options.ts";
import {
  checkNewPolicy,
  checkRemoval,
  checkStandaloneUse,
  type StandaloneUse,
  type VolumeUsage,
} from "../../../../src/worker/volumes/guards.ts";
import { accepted, type Parts, partOf, refused, table } from "../../../support/tables.ts";

table(
  "a node's removal of a volume",
  (facts: Partial<VolumeUsage>) =>
    checkRemoval("data", { containerIds: [], services: [], isHeld: false, ...facts }),
  {
    "takes an unused one": [{}, accepted],
    "spares that of a container": [{ containerIds: ["c"] }, refused(/in use - \[c\]$/)],
    "spares that of a service": [
      { services: ["db"] },
      refused(/in use; it has the data of service db:/),
    ],
    "names several services": [{ services: ["a", "b"] }, refused(/of services a, b:/)],
    "spares one that is being read": [{ isHeld: true }, refused(/moved or backed up/)],
  },
);

table(
  "a standalone container",
  (use: Parts<StandaloneUse>) => checkStandaloneUse("data", partOf({ containerId: "c", ...use })),
  {
    "gets a new volume": [{}, accepted],
    "gets its volume again": [{ isReturning: true, volume: { notFor: ["other"] } }, accepted],
    "gets no sealed one": [{ isSealed: true }, refused(/being moved or replaced/)],
    "does not start without its data": [{ isReturning: true }, refused(/skep volume create data/)],
    "does not start on other data": [
      { isReturning: true, volume: { notFor: ["c"] } },
      refused(/create it again/),
    ],
  },
);

table(
  "a volume that is created again",
  (labels: Record<string, string>) =>
    checkNewPolicy("data", labels, partOf({ labels: { [policyLabel]: "stay" } })),
  {
    "may name no policy": [{}, accepted],
    "may name the same": [{ [policyLabel]: "stay" }, accepted],
    "cannot become a cache": [{ [policyLabel]: "cache" }, refused(/cannot change/)],
  },
);

const names = { tracked: new Set(["ordered"]), mounted: new Set(["mounted"]) };
const large = (name: string, more: Parts<VolumeCopy> = {}) => ({
  name,
  labels: { filler: "x".repeat(60_000) },
  ...more,
});

table(
  "an inventory",
  (copies: Parts<VolumeCopy>[]) =>
    limitCopies(partOf(copies), names).map(({ name, id = "" }) => name + id),
  {
    "is sorted by name and id": [
      [
        { name: "b", id: "2" },
        { name: "a", id: "4" },
        { name: "b", id: "1" },
        { name: "b", id: "3" },
        { name: "c", id: "0" },
      ],
      ["a4", "b1", "b2", "b3", "c0"],
    ],
    "prefers ordered volumes": [[large("mounted"), large("ordered")], ["ordered"]],
    "then mounted ones": [[large("a"), large("mounted")], ["mounted"]],
    "then those with data": [[large("a", { isEmpty: true }), large("b")], ["b"]],
    "then the newest": [[large("a"), large("b", { since: { seconds: 1 } })], ["b"]],
    "then the first by name": [[large("b"), large("a")], ["a"]],
  },
);

table(
  "the options of rsync",
  ([isRemote, changes, haveHoles]: [boolean, string | undefined, boolean?]) =>
    receiverArguments(
      transportOf(isRemote, changes),
      haveHoles === undefined ? undefined : { largestBytes: 1, haveHoles },
    ).flatMap(
      (word) => /^--(delete|compress$|files-from|block-size|no-sparse)/.exec(word)?.[1] ?? [],
    ),
  {
    "between nodes": [
      [true, undefined],
      ["delete", "compress"],
    ],
    "for large files between nodes": [
      [true, "/c", true],
      ["delete", "compress", "block-size"],
    ],
    "within a node": [
      [false, undefined, false],
      ["delete", "no-sparse"],
    ],
    "delete nothing with a list of changes": [[false, "/c"], ["files-from"]],
  },
);
