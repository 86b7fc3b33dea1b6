import { planCertificateCommands } from "../../../../../../src/platform/sites/worker/proxy/plans/commands.ts";
import { table } from "../../../../../support/tables.ts";

const holding = (...keys: string[]) =>
  new Map(keys.map((key) => ["a.test", { id: "a.test", chain: "chain", key }]));

table(
  "the commands for a certificate",
  (keys: string[]) =>
    planCertificateCommands(holding(...keys), holding("key")).map(({ text }) => text.split(" ")[0]),
  {
    "create and list a new one": [[], ["new", "set", "commit", "add"]],
    "replace one with another key": [["old"], ["set", "commit"]],
    "are none without a change": [["key"], []],
  },
);
