import { generateKeyPairSync } from "node:crypto";
import { certificateLabel } from "../../../../../../src/api/syntax/routes/certificate-label.ts";
import type { SecretSpec } from "../../../../../../src/gen/skep/SecretSpec.ts";
import {
  checkUserCertificate,
  type UserCertificate,
  userCertificatesFor,
} from "../../../../../../src/platform/sites/manager/certificates/user-certificates.ts";
import { dayMs, OutsideCa } from "../../../../../support/certificates/site-certificates.ts";
import { accepted, type Parts, partOf, refused, table } from "../../../../../support/tables.ts";

const ca = new OutsideCa();
const leaf = { names: ["a.test"], fromMs: 0, untilMs: dayMs };
const bytesOf = ({ cert, key }: { cert: string; key: string }) => Buffer.from(cert + key);
const data = bytesOf(ca.issue(leaf));
const secret = (label = "true", given: Parts<SecretSpec> = {}) =>
  partOf<SecretSpec>({
    annotations: { name: "site", labels: { [certificateLabel]: label } },
    data,
    ...given,
  });
const expired = refused(/the certificate expired/);

table(
  "a secret with a current certificate",
  (spec: SecretSpec) => checkUserCertificate(spec, null, 0),
  {
    "is accepted": [secret(), accepted],
    "may have an RSA key": [
      secret("true", {
        data: bytesOf(ca.issue(leaf, generateKeyPairSync("rsa", { modulusLength: 2048 }))),
      }),
      accepted,
    ],
    "needs a clear label": [secret("yes"), refused(/must be true or false/)],
    "is no template": [
      secret("true", { templating: { name: "golang" } }),
      refused(/cannot be a template/),
    ],
  },
);

table(
  "a secret with an expired certificate",
  (before: SecretSpec | null) => checkUserCertificate(secret(), before, 2 * dayMs),
  {
    "cannot be created": [null, expired],
    "may stay as it is": [secret(), accepted],
    "cannot get the label": [secret("false"), expired],
    "replaces no other": [secret("true", { data: Buffer.from("other") }), expired],
  },
);

table(
  "whether a certificate serves a.test of the stack shop",
  ([stack, name]: [string, string]) =>
    userCertificatesFor([partOf<UserCertificate>({ stack, names: [name] })], "a.test", "shop")
      .length > 0,
  {
    "without a stack": [["", "a.test"], true],
    "of that stack": [["shop", "a.test"], true],
    "of another stack": [["blog", "a.test"], false],
    "for another name": [["shop", "b.test"], false],
  },
);
