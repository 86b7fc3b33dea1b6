import type { VolumeCopyInput } from "../../../../../../src/gen/skep/VolumeCopy.ts";
import { planVolumeRecords } from "../../../../../../src/platform/storage/manager/managed/plan-records.ts";
import { groupCopies } from "../../../../../../src/platform/storage/manager/volumes/list-volumes.ts";
import { aHolder, aNamedService, aVolume, stateWith } from "../../../../../support/fakes/states.ts";
import { table } from "../../../../../support/tables.ts";

table(
  "a copy that no record knows",
  ({ copy = {}, users = [] }: { copy?: VolumeCopyInput; users?: string[] }) => {
    const view = stateWith({ node: [aHolder(2, [copy])], volume: [aVolume()] });
    const { byVolumeId, local } = groupCopies(view, "data", new Map([["data", new Set(users)]]));
    return [...byVolumeId.keys(), ...local.map(({ node }) => node.id)];
  },
  {
    "belongs to the volume of its name": [{}, ["data"]],
    "is its node's if it is external": [{ copy: { state: "COPY_EXTERNAL" } }, ["node2"]],
    "is its node's if a container uses it": [{ copy: { containers: ["job"] } }, ["node2"]],
    "is its node's if another service names it": [{ users: ["agent"] }, ["node2"]],
    "is left out while it arrives": [{ copy: { state: "COPY_INCOMING" } }, []],
  },
);

table(
  "the hostnames that a volume remembers",
  (user: { slot?: number; isCurrent?: boolean; service?: string }) => {
    const db = aNamedService(
      "db",
      {},
      { kept: { hostnames: [{ slot: "db.1" }, { slot: "db.2" }] } },
    );
    const view = stateWith({
      service: [db],
      volume: [aVolume({ users: [{ service: "db", isCurrent: true, ...user }] })],
    });
    return planVolumeRecords(view, db)[0]?.kept?.hostnames.map(({ slot }) => slot);
  },
  {
    "are all if the slots share it": [{ slot: 0 }, ["db.1", "db.2"]],
    "are those of its own slot": [{ slot: 2 }, ["db.2"]],
    "are not those of a former user": [{ isCurrent: false }, undefined],
    "are not those of another service": [{ service: "web" }, undefined],
  },
);
