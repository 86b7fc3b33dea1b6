import type { SitePairInput } from "../../../../../../src/gen/skep/SitePair.ts";
import {
  type CertificateInputs,
  planCertificate,
} from "../../../../../../src/platform/sites/manager/certificates/plan-certificate.ts";
import { checkNotServed } from "../../../../../../src/platform/sites/manager/certificates/secret-in-use.ts";
import { dayMs, OutsideCa } from "../../../../../support/certificates/site-certificates.ts";
import { aRoutedService, stateWith } from "../../../../../support/fakes/states.ts";
import { accepted, having, partOf, refused, table } from "../../../../../support/tables.ts";
import { ago, nowMs } from "../../../problems/manager/detection/tasks.ts";

const ca = new OutsideCa();
const inUse = refused(/in use as the certificate of a.test/);

function secret(name: string, fromDay: number) {
  const { cert, key } = ca.issue({
    names: ["a.test"],
    fromMs: nowMs + fromDay * dayMs,
    untilMs: nowMs + (fromDay + 2) * dayMs,
  });
  return {
    id: name,
    spec: {
      annotations: { name, labels: { "skep.certificate": "true" } },
      data: Buffer.from(cert + key),
    },
  };
}

table(
  "the removal of a certificate's secret",
  ([served, ...days]: [SitePairInput, ...number[]]) =>
    checkNotServed(
      stateWith({
        service: [aRoutedService("web", "a.test:80")],
        secret: [secret("tls", -1), ...days.map((day) => secret("spare", day))],
        certificate: [
          { id: "a.test", served: { issuer: "ISSUER_SECRET", origin: "tls", ...served } },
        ],
      }),
      "tls",
      nowMs,
    ),
  {
    "is refused while it is served": [[{}], inUse],
    "is allowed if another can take over": [[{}, -1], accepted],
    "is refused if the other has expired": [[{}, -3], inUse],
    "is refused if the other is not valid yet": [[{}, 1], inUse],
    "is allowed if another secret is served": [[{ origin: "other" }], accepted],
    "is allowed if the cluster signs": [[{ issuer: "ISSUER_CLUSTER" }], accepted],
  },
);

table(
  "the choice among equal certificates",
  (origins: string[]) =>
    planCertificate(
      partOf<CertificateInputs>({
        host: "a.test",
        userCertificates: origins.map((origin) => ({
          names: ["a.test"],
          pair: { origin, validFrom: ago(9), expiresAt: ago(-9) },
        })),
      }),
      nowMs,
    ).served,
  {
    "goes by the name of the secret": [["b", "a", "c"], having({ origin: "a" })],
  },
);
