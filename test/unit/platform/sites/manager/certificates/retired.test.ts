import type { SiteCertificateInput } from "../../../../../../src/gen/skep/SiteCertificate.ts";
import { CertificateReconciler } from "../../../../../../src/platform/sites/manager/certificates/certificate-reconciler.ts";
import { stateWith } from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";

const acme = { issued: { expiresAt: { seconds: 9 } } };

table(
  "a certificate without a route",
  (given: SiteCertificateInput) =>
    new CertificateReconciler().reconcile(
      stateWith({ certificate: [{ id: "a.test", acme, ...given }] }),
      "a.test",
      { nowMs: 0 },
    ),
  {
    "is retired": [{ wanted: "ISSUER_ACME" }, having({ changes: { length: 1 } })],
    "then waits for its end": [{ wanted: "ISSUER_NONE" }, { changes: [], wakeAtMs: 9_000 }],
  },
);
