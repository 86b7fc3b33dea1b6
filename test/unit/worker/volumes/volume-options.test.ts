import assert from "node:assert/strict";
import { policyLabel } from "../../../../src/api/syntax/volume-labels.ts";
import {
  checkNewPolicy,
  checkRemoval,
  type VolumeUsage,
} from "../../../../src/worker/volumes/guards.ts";
import { changedOptions, needsMount, type Volume } from "../../../../src/worker/volumes/volume.ts";
import { accepted, type Parts, partOf, refused, table } from "../../../support/tables.ts";

const [first, present, other] = [{ device: "/dev/a" }, { device: "/dev/b" }, { device: "/dev/c" }];

table(
  "for a task, a volume",
  (given: Parameters<typeof changedOptions>) => changedOptions(...given),
  {
    "stays as it is if the options are equal": [[{ options: present }, present, true], undefined],
    "gets options that are applied": [[{ options: present }, other, true], other],
    "ignores those that are not": [[{ options: present }, other, false], undefined],
    "returns to its first ones then": [
      [{ options: present, firstOptions: first }, other, false],
      first,
    ],
  },
);

table(
  "a volume must be mounted",
  (given: Parts<Volume>) => needsMount(partOf({ options: {}, ...given })),
  {
    "with a device": [{ options: present }, true],
    "with a plugin": [{ plugin: { name: "nfs" } }, true],
    "not as a plain folder": [{}, false],
  },
);

table(
  "a policy may be given",
  (existing: Volume | undefined) => checkNewPolicy("data", { [policyLabel]: "cache" }, existing),
  {
    "to a new volume": [undefined, accepted],
    "to none that has another": [partOf<Volume>({ labels: {} }), refused(/labels cannot change/)],
  },
);

const hasDetails = (details: object) => (call: () => unknown) => assert.throws(call, { details });

table(
  "a refused removal tells clients",
  (given: Partial<VolumeUsage>) =>
    checkRemoval("data", { containerIds: ["c"], services: [], isHeld: false, ...given }),
  {
    "of a service's data": [{ services: ["db"] }, hasDetails({ reason: "service-data" })],
    "of a service's empty volume": [
      { services: ["db"], isEmpty: true },
      hasDetails({ reason: "service-volume" }),
    ],
    "no reason if only a container has the volume": [{}, hasDetails({})],
  },
);
