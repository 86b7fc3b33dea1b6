import assert from "node:assert/strict";
import type { SitePair } from "../../../../../../src/gen/skep/SitePair.ts";
import { planCertificate } from "../../../../../../src/platform/sites/manager/certificates/plan-certificate.ts";
import type { UserCertificate } from "../../../../../../src/platform/sites/manager/certificates/user-certificates.ts";
import {
  coversHost,
  isOrderable,
} from "../../../../../../src/platform/sites/model/certificates/site-names.ts";
import { completeObject } from "../../../../../../src/store/object-codecs.ts";
import { aPair, dayMs } from "../../../../../support/certificates/site-certificates.ts";

const host = "shop.example.com";
const acme = { directory: "https://ca.test/", email: "", ca: "", skipsNameCheck: false };
const cluster = (from: number, origin = "root") =>
  aPair("ISSUER_CLUSTER", origin, [from, from + 90]);
const ordered = (until: number) => aPair("ISSUER_ACME", "ordered", [0, until]);
const own = (origin: string, days: [number, number], name = host): UserCertificate => ({
  pair: aPair("ISSUER_SECRET", origin, days),
  names: [name],
  stack: "",
});

interface Given {
  readonly served?: SitePair;
  readonly issued?: SitePair;
  readonly own?: readonly UserCertificate[];
  readonly isOn?: true;
}

// It is day 100. The result has who should sign, the origin of what is served, and the day of the next change.
const rows: readonly (readonly [string, Given, string])[] = [
  ["a new host", {}, "CLUSTER sign"],
  ["a new host with ACME", { isOn: true }, "ACME sign"],
  ["a young one of the cluster", { served: cluster(50) }, "CLUSTER root 110"],
  ["an old one of the cluster", { served: cluster(40) }, "CLUSTER sign"],
  ["one from a wrong clock", { served: cluster(101) }, "CLUSTER sign"],
  ["one of a former root", { served: cluster(99, "former") }, "CLUSTER sign"],
  [
    "an order that is done",
    { isOn: true, served: cluster(99), issued: ordered(190) },
    "ACME ordered 190",
  ],
  [
    "an ordered one that has expired",
    { isOn: true, served: ordered(99), issued: ordered(99) },
    "ACME ordered",
  ],
  ["ACME turned off", { served: ordered(101), issued: ordered(101) }, "CLUSTER ordered 101"],
  [
    "ACME turned off, at the expiry",
    { served: ordered(100), issued: ordered(100) },
    "CLUSTER sign",
  ],
  [
    "an own one beside an ordered one",
    { isOn: true, issued: ordered(190), own: [own("a", [0, 120])] },
    "SECRET a 120",
  ],
  ["two own ones", { own: [own("a", [0, 120]), own("b", [0, 130])] }, "SECRET b 120"],
  [
    "an own one and a wildcard",
    { own: [own("a", [0, 120]), own("b", [0, 130], "*.example.com")] },
    "SECRET a 120",
  ],
  [
    "an expired own one and a wildcard",
    { own: [own("a", [0, 99]), own("b", [0, 130], "*.example.com")] },
    "SECRET b 130",
  ],
  [
    "an own one that begins later",
    { own: [own("a", [0, 120]), own("b", [101, 200])] },
    "SECRET a 101",
  ],
  ["an expired own one", { own: [own("a", [0, 99])] }, "SECRET a"],
  ["an expired own one with ACME", { isOn: true, own: [own("a", [0, 99])] }, "ACME sign"],
  ["an own one that was withdrawn", { served: own("a", [0, 120]).pair }, "CLUSTER sign"],
  [
    "an own one that was withdrawn, until the order is done",
    { isOn: true, served: own("a", [0, 120]).pair },
    "ACME a 120",
  ],
];

describe("the certificate of a routed host", () => {
  for (const [
    name,
    { served = null, issued = null, own: userCertificates = [], isOn },
    want,
  ] of rows) {
    it(`plans for ${name}`, () => {
      const current = completeObject("certificate", { id: host, served, acme: { issued } });
      const facts = { host, current, userCertificates, acme: isOn && acme, caFingerprint: "root" };
      const plan = planCertificate(facts, 100 * dayMs);
      const origin = plan.served === "sign" ? "sign" : plan.served.origin;
      const day = plan.wakeAtMs === undefined ? "" : ` ${plan.wakeAtMs / dayMs}`;
      assert.equal(`${plan.wanted.replace("ISSUER_", "")} ${origin}${day}`, want);
    });
  }

  it("is ordered only for names that the authority can know", () => {
    const hosts =
      "a.example.com test.com *.example.com a.test a.localhost web a.internal a.home.arpa";
    const ordered = (ca: string) =>
      hosts.split(" ").filter((one) => isOrderable(one, { ...acme, ca }));
    assert.deepEqual(ordered(""), ["a.example.com", "test.com"]);
    assert.deepEqual(ordered("root"), ["a.example.com", "test.com", "a.internal", "a.home.arpa"]);
  });

  it("may be a wildcard, which stands for one label", () => {
    const hosts = [
      "a.example.com",
      "*.example.com",
      "example.com",
      "a.b.example.com",
      "*.b.example.com",
    ];
    assert.deepEqual(
      hosts.filter((candidate) => coversHost(["*.example.com"], candidate)),
      ["a.example.com", "*.example.com"],
    );
    assert.equal(coversHost(["a.example.com"], "*.example.com"), false);
  });
});
