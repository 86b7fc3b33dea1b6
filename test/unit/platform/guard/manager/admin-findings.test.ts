import { adminFindings } from "../../../../../src/platform/guard/manager/admin-findings.ts";
import { table } from "../../../../support/tables.ts";

const ann = { name: "ann", rights: ["admin"], keys: [{ key: "k", comment: "", fingerprint: "f" }] };
const bob = { ...ann, name: "bob" };
const reader = { ...ann, rights: ["read"] };

table(
  "the finding about admins",
  (given: Parameters<typeof adminFindings>) => adminFindings(...given)[0]?.text,
  {
    "the last is removed": [[[ann], []], /last admin, user ann/],
    "the last is demoted": [[[ann], [reader]], /last admin, user ann/],
    "the last key is removed": [[[ann], [{ ...ann, keys: [] }]], /last admin with an ssh key/],
    "none while another stays": [[[ann, bob], [bob]], undefined],
    "none if there was no admin": [[[reader], []], undefined],
  },
);
