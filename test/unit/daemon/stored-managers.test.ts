import { type MemberState, storedManagers } from "../../../src/daemon/state/member-file.ts";
import { table } from "../../support/tables.ts";

const known = [{ nodeId: "m1", address: "10.0.0.1:2377" }];

table(
  "the stored managers",
  (fields: Pick<MemberState, "managers" | "knownManagers">) => storedManagers(fields),
  {
    "have their ids": [{ managers: ["10.0.0.1:2377"], knownManagers: known }, known],
    "have none after an upgrade": [
      { managers: ["10.0.0.1:2377"] },
      [{ nodeId: "", address: "10.0.0.1:2377" }],
    ],
    "have none if an older version has changed the addresses": [
      { managers: ["10.0.0.2:2377"], knownManagers: known },
      [{ nodeId: "", address: "10.0.0.2:2377" }],
    ],
  },
);
