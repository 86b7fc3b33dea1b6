import type { AccountBinding } from "../../../../../../src/gen/skep/AccountBinding.ts";
import type { Acme } from "../../../../../../src/gen/skep/Acme.ts";
import type { AcmeSpec } from "../../../../../../src/gen/skep/AcmeSpec.ts";
import { createKey } from "../../../../../../src/platform/sites/manager/certificates/acme/account-key.ts";
import { nextAcmeSettings } from "../../../../../../src/platform/sites/manager/certificates/acme/setting.ts";
import { having, partOf, refused, table } from "../../../../../support/tables.ts";

const [oldKey, newKey] = [createKey(), createKey()];
const spec = partOf<AcmeSpec>({ directory: "https://ca.test/", email: "", ca: "" });
const bound = { keyId: "one", key: "k".repeat(16) };
const present = partOf<Acme>({ spec, accountKey: oldKey, binding: bound });
const other = { ...bound, keyId: "two" };

table(
  "the binding of an account",
  (binding: AccountBinding | null) =>
    nextAcmeSettings(present, { spec, agreesToTerms: false, binding }, newKey),
  {
    "stays unless one is given": [null, having({ binding: bound, accountKey: oldKey })],
    "keeps the account if it is the same": [bound, having({ accountKey: oldKey })],
    "needs a new account if it is another": [other, having({ binding: other, accountKey: newKey })],
    "is removed by an empty one": [
      { keyId: "", key: "" },
      having({ binding: undefined, accountKey: oldKey }),
    ],
    "needs a key ID": [{ ...bound, keyId: "" }, refused(/--eab-kid/)],
    "needs a key": [{ ...bound, key: "" }, refused(/--eab-key-file/)],
  },
);

table(
  "the setting of an authority",
  (given: Partial<AcmeSpec>) =>
    nextAcmeSettings(present, { spec: { ...spec, ...given }, agreesToTerms: true }, newKey),
  {
    "drops the binding of the former one": [
      { directory: "https://other.test/" },
      having({ binding: undefined }),
    ],
    "refuses a malformed URL": [{ directory: "https://[" }, refused(/--directory/)],
    "refuses a password": [{ directory: "https://:word@ca.test/" }, refused(/--directory/)],
    "refuses an overlong address": [{ email: `${"a".repeat(250)}@a.test` }, refused(/--email/)],
  },
);
