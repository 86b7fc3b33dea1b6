import assert from "node:assert/strict";
import type { AcmeInput } from "../../../../../../src/gen/skep/Acme.ts";
import type { SiteCertificateInput } from "../../../../../../src/gen/skep/SiteCertificate.ts";
import { toTimestamp } from "../../../../../../src/model/time.ts";
import { certificateState } from "../../../../../../src/platform/sites/model/certificates/certificate-state.ts";
import { completeObject } from "../../../../../../src/store/object-codecs.ts";
import { aPair, dayMs } from "../../../../../support/certificates/site-certificates.ts";

const directory = "https://ca.test/dir";
const on = { spec: { directory } };
const day = (number: number) => toTimestamp(number * dayMs);
const failing = (sinceDay: number) => ({ error: "no", since: day(sinceDay) });
const standIn = aPair("ISSUER_CLUSTER", "", [99, 189]);
const own = (days: [number, number]): SiteCertificateInput => ({
  wanted: "ISSUER_SECRET",
  served: aPair("ISSUER_SECRET", "s", days),
});
const first = (acme = {}): SiteCertificateInput => ({
  wanted: "ISSUER_ACME",
  served: standIn,
  acme: { directory, ...acme },
});
const ordered = (renewDay: number, acme = {}): SiteCertificateInput => ({
  wanted: "ISSUER_ACME",
  served: aPair("ISSUER_ACME", directory, [renewDay - 60, renewDay + 30]),
  acme: { directory, renewAt: day(renewDay), ...acme },
});

// It is day 100. "!" marks a problem.
const rows: readonly (readonly [string, SiteCertificateInput, AcmeInput | null, RegExp])[] = [
  ["the cluster's CA", { wanted: "ISSUER_CLUSTER", served: standIn }, null, /^$/],
  ["a name for tests", { id: "*.a.test", wanted: "ISSUER_CLUSTER", served: standIn }, on, /^$/],
  [
    "a wildcard",
    { id: "*.a.com", wanted: "ISSUER_CLUSTER", served: standIn },
    on,
    /^Skep cannot order a wildcard/,
  ],
  ["a first order", first(), on, /^a certificate is being ordered from ca.test$/],
  [
    "an order that has just failed",
    first({ setback: failing(100) }),
    on,
    /^the order .* fails: no$/,
  ],
  ["an order that keeps failing", first({ setback: failing(99.99) }), on, /^!the order/],
  [
    "a failure at a former authority",
    first({ directory: "x", setback: failing(99) }),
    on,
    /^a cert/,
  ],
  ["an outage before the renewal", ordered(101), { ...on, setback: failing(99) }, /^$/],
  [
    "an outage at the renewal",
    ordered(99.99),
    { ...on, setback: failing(99) },
    /^the cert.*fails: no/,
  ],
  [
    "a renewal that keeps failing",
    ordered(99, { setback: failing(99) }),
    on,
    /^!.*expires at 1970-05-10 00:00 UTC/,
  ],
  ["an expired one", ordered(60, { setback: failing(100) }), on, /^!the certificate expired/],
  ["ACME turned off", { ...ordered(101), wanted: "ISSUER_CLUSTER" }, null, /^the .*ACME is off$/],
  [
    "a renewal that is left out",
    { ...ordered(99), wanted: "ISSUER_CLUSTER" },
    null,
    /^!.*ACME is off$/,
  ],
  ["an own one", own([0, 115]), on, /^$/],
  [
    "an own one near its end",
    own([0, 113]),
    on,
    /^!.*secret s expires at .*skep secret update s FILE/,
  ],
  ["a short own one", own([99, 105]), null, /^!.*secret s expires at/],
];

describe("what users see of a certificate", () => {
  for (const [name, certificate, acme, want] of rows) {
    it(`tells of ${name}`, () => {
      const { note, isProblem } = certificateState(
        completeObject("certificate", { id: "shop.example.com", ...certificate }),
        acme && completeObject("cluster", { acme }).acme,
        100 * dayMs,
      );
      assert.match(`${isProblem ? "!" : ""}${note}`, want);
    });
  }
});
