import { checkDescription } from "../../../../src/manager/dispatcher/check-description.ts";
import { aHost } from "../../../support/fakes/states.ts";
import { accepted, refused, table } from "../../../support/tables.ts";

table(
  "the addresses that a node reports",
  (ips: string[]) => checkDescription("node1", aHost(1, { addresses: { ips } }).description),
  {
    "are IP addresses": [["10.0.0.1", "fd00::1"], accepted],
    "are no other text": [["10.0.0.1 accept"], refused(/host's addresses/)],
  },
);
