import { must } from "../../../../../../src/base/assert.ts";
import type { AcmeInput } from "../../../../../../src/gen/skep/Acme.ts";
import type { DnsSpec } from "../../../../../../src/gen/skep/DnsSpec.ts";
import type { SiteCertificateInput } from "../../../../../../src/gen/skep/SiteCertificate.ts";
import {
  type AcmeJob,
  mayStart,
  planJobs,
} from "../../../../../../src/platform/sites/manager/certificates/acme/plan-jobs.ts";
import { nextDnsSpec } from "../../../../../../src/platform/sites/manager/certificates/dns/dns-setting.ts";
import { completeObject } from "../../../../../../src/store/object-codecs.ts";
import { aCluster, aService } from "../../../../../support/fakes/builders.ts";
import { stateWith } from "../../../../../support/fakes/states.ts";
import { accepted, having, refused, table } from "../../../../../support/tables.ts";

const directory = "https://ca.test/";
const record = "_acme-challenge.a.test";
const issued = { directory, issued: { origin: directory }, renewAt: { seconds: 9 } };
const byDns = { spec: { directory, dns: { hook: "hook" } } };
const acmeWith = (given: AcmeInput) =>
  must(aCluster({ acme: { accountUrl: "u", spec: { directory }, ...given } }).acme, "the setting");
const job = (kind: string, atMs: number, more = {}) => [{ kind, host: "a.test", atMs, ...more }];

table(
  "the next job for a certificate",
  ([given, acme = {}]: [SiteCertificateInput, AcmeInput?]) =>
    planJobs(
      acmeWith(acme),
      [completeObject("certificate", { id: "a.test", wanted: "ISSUER_ACME", ...given })],
      0,
    ),
  {
    "is the account at first": [[{}, { accountUrl: "" }], job("account", 0, { host: "" })],
    "is the account after its setback": [
      [{}, { setback: { retryAt: { seconds: 2 } } }],
      job("account", 2_000, { host: "" }),
    ],
    "is an order": [[{}], job("order", 0)],
    "is none for another issuer": [[{ wanted: 0 }], []],
    "is the renewal": [[{ acme: issued }], job("order", 9_000)],
    "is an earlier question": [[{ acme: { ...issued, askAt: { seconds: 3 } } }], job("ask", 3_000)],
    "is no later question": [
      [{ acme: { ...issued, askAt: { seconds: 10 } } }],
      job("order", 9_000),
    ],
    "continues an open order": [[{ acme: { ...issued, order: {} } }], job("order", 0)],
    "does not wait for a setback of a clock that was 400 days ahead": [
      [{ acme: { ...issued, setback: { retryAt: { seconds: 400 * 86_400 } } } }],
      job("order", 9_000),
    ],
    "waits after a setback": [
      [{ acme: { directory, setback: { retryAt: { seconds: 4 } } } }],
      job("order", 4_000),
    ],
    "begins anew at another authority": [
      [
        { acme: { ...issued, setback: { retryAt: { seconds: 4 } } } },
        { spec: { directory: "other" } },
      ],
      job("order", 0),
    ],
    "names its record": [
      [{ acme: { directory, record: {}, order: {} } }, byDns],
      job("order", 0, { record }),
    ],
    "removes a record without an order": [
      [{ acme: { directory, record: {} } }, byDns],
      job("clean", 0, { record }),
    ],
    "removes one that is no longer wanted": [
      [{ wanted: 0, acme: { directory, record: {}, order: {} } }, byDns],
      job("clean", 0, { record }),
    ],
  },
);

const on = (name: string): AcmeJob => ({
  kind: "order",
  host: "",
  atMs: 0,
  ...(name && { record: name }),
});

table(
  "a job for a certificate",
  ([own, others]: [string, string[]]) => mayStart(on(own), others.map(on)),
  {
    "starts beside three": [["", ["", "", ""]], true],
    "waits for four": [["", ["", "", "", ""]], false],
    "waits for no hooks": [["", ["a", "b", "c", "d"]], true],
    "starts beside another record": [["a", ["b"]], true],
    "waits for the same record": [["a", ["a"]], false],
  },
);

const hooked = { cluster: [aCluster({ acme: byDns })], service: [aService()] };

table(
  "the setting of DNS-01",
  (given: Partial<DnsSpec> | null) =>
    nextDnsSpec(stateWith(hooked), given && { hook: "", resolver: "", domains: [], ...given }),
  {
    "stays unless it is given": [null, having({ hook: "hook" })],
    "is turned off": [{}, undefined],
    "has no resolver without a hook": [{ resolver: "::1" }, refused(/need --dns-hook/)],
    "has no domain without a hook": [{ domains: ["a.test"] }, refused(/need --dns-hook/)],
    "is normalized": [
      { hook: "service1", domains: ["*.A.test."], resolver: "127.0.0.1:53" },
      { hook: "web", domains: ["a.test"], resolver: "127.0.0.1:53" },
    ],
    "keeps a hook whose service is gone": [{ hook: "hook" }, accepted],
    "takes no name as a resolver": [
      { hook: "web", resolver: "dns.test" },
      refused(/give an IP address/),
    ],
    "takes no wrong domain": [{ hook: "web", domains: ["a b"] }, refused(/give a domain/)],
    "limits the domains": [
      { hook: "web", domains: Array(101).fill("a.test") },
      refused(/at most 100/),
    ],
  },
);
