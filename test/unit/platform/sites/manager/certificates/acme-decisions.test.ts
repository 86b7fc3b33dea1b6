import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import type { Setback } from "../../../../../../src/gen/skep/Setback.ts";
import { timestampMs } from "../../../../../../src/model/time.ts";
import {
  AccountKey,
  createKey,
} from "../../../../../../src/platform/sites/manager/certificates/acme/account-key.ts";
import { retryAtOf } from "../../../../../../src/platform/sites/manager/certificates/acme/acme-client.ts";
import { nextAcmeBackoff } from "../../../../../../src/platform/sites/manager/certificates/acme/backoff.ts";
import {
  evaluateNameAddresses,
  evaluateNameProbes,
  type NameProbeResult,
} from "../../../../../../src/platform/sites/manager/certificates/acme/evaluate-name.ts";
import {
  nextRenewalPollMs,
  renewalByLifetime,
  renewalByWindow,
  renewalIdOf,
} from "../../../../../../src/platform/sites/manager/certificates/acme/renewal.ts";
import { nextAcmeSettings } from "../../../../../../src/platform/sites/manager/certificates/acme/setting.ts";
import {
  AcmeFailure,
  acmeFailureFromResponse,
} from "../../../../../../src/platform/sites/manager/certificates/acme-failure.ts";
import { aPair, dayMs, OutsideCa } from "../../../../../support/certificates/site-certificates.ts";

describe("the back-off of orders", () => {
  /** The times of attempts that all fail like this, in seconds. */
  function attempts(failure: AcmeFailure, count: number): number[] {
    let setback: Setback | undefined;
    return Array.from({ length: count }, () => {
      const nowMs = timestampMs(setback?.retryAt);
      setback = nextAcmeBackoff(setback, failure, nowMs);
      return nowMs / 1000;
    });
  }

  it("makes at most four refused attempts in any hour, and never gives up", () => {
    const times = attempts(new AcmeFailure("refusal", ""), 2_000);
    assert.deepEqual(times.slice(0, 4), [0, 15, 135, 1035]);
    assert.ok(times.slice(4).every((time, index) => time - (times[index] ?? 0) > 3600));
    assert.equal((times.at(-1) ?? 0) - (times.at(-2) ?? 0), 6 * 3600);
  });

  it("asks an authority that is down soon, and then every quarter of an hour", () => {
    const times = attempts(new AcmeFailure("authority", ""), 2_000);
    assert.deepEqual(times.slice(0, 4), [0, 5, 15, 35]);
    assert.equal((times.at(-1) ?? 0) - (times.at(-2) ?? 0), 900);
  });

  it("waits as long as the authority asks, up to a week", () => {
    const after = (header: string) =>
      attempts(new AcmeFailure("refusal", "", { retryAtMs: retryAtOf(header, 0) }), 2)[1];
    const headers = ["1", "7200", "Fri, 02 Jan 1970 00:00:00 GMT", "99999999999", "soon"];
    assert.deepEqual(headers.map(after), [15, 7200, 86_400, 604_800, 15]);
  });

  it("tells the faults of the authority from those of one order", () => {
    const kindOf = ([status, type]: readonly [number, string]) =>
      acmeFailureFromResponse(
        "ca",
        status,
        { type: `urn:ietf:params:acme:error:${type}` },
        undefined,
      ).kind;
    const rows = [
      [[429, "rateLimited"], "refusal"],
      [[503, "rateLimited"], "authority"],
      [[502, ""], "authority"],
      [[400, "accountDoesNotExist"], "authority"],
      [[500, "serverInternal"], "passing"],
      [[403, "caa"], "refusal"],
    ] as const;
    for (const [given, want] of rows) assert.equal(kindOf(given), want, given.join(" "));
  });
});

describe("the time of a renewal", () => {
  const pair = aPair("ISSUER_ACME", "", [0, 90]);

  it("is a share of the lifetime", () => {
    const days = [90, 45, 6].map((life) => renewalByLifetime(aPair("ISSUER_ACME", "", [0, life])));
    assert.deepEqual(days, [60 * dayMs, 30 * dayMs, 3 * dayMs]);
  });

  const rows = [
    ["keeps a time in the window", 59, 61, 60],
    ["moves into a later window", 70, 72, 71],
    ["moves into an earlier window", 10, 12, 11],
    ["is never at once", -2, -1, 1 / 24],
    ["leaves time for failures", 100, 102, 81],
    ["ignores a window that ends before it starts", 12, 10, 60],
  ] as const;
  for (const [name, startDay, endDay, want] of rows) {
    it(name, () => {
      const [start, end] = [startDay, endDay].map((day) => new Date(day * dayMs).toISOString());
      const planned = { plannedMs: 60 * dayMs, chance: 0.5 };
      assert.equal(
        renewalByWindow(pair, { suggestedWindow: { start, end } }, planned),
        want * dayMs,
      );
    });
  }

  it("is asked for again within a minute and a day", () => {
    const minutes = [undefined, 0, 600_000, 9 * dayMs].map(
      (ms) => nextRenewalPollMs(ms, 0) / 60_000,
    );
    assert.deepEqual(minutes, [360, 1, 10, 1440]);
  });

  it("is asked for by the issuer's key and the serial number", () => {
    const { cert } = new OutsideCa().issue({ names: ["a.test"] });
    const [keyId, serial] = renewalIdOf(cert)
      .split(".")
      .map((part) => Buffer.from(part, "base64url").toString("hex").toUpperCase());
    assert.deepEqual([keyId?.length, serial], [40, new X509Certificate(cert).serialNumber]);
  });
});

describe("the check of a name", () => {
  it("needs an address, and a public one for a public authority", () => {
    assert.match(evaluateNameAddresses([], false)?.text ?? "", /no address in DNS/);
    assert.match(evaluateNameAddresses(["10.0.0.1", "fd00::1"], true)?.text ?? "", /only private/);
    assert.equal(evaluateNameAddresses(["10.0.0.1", "192.0.2.1"], true), undefined);
    assert.equal(evaluateNameAddresses(["10.0.0.1"], false), undefined);
  });

  const good: NameProbeResult = { address: "192.0.2.1", outcome: "cluster" };
  const silent: NameProbeResult = { address: "192.0.2.2", outcome: "silent", detail: "timeout" };
  const other: NameProbeResult = {
    address: "2001:db8::1",
    outcome: "other",
    detail: "HTTP status 404",
  };
  const rows = [
    ["all nodes answer", [good, good], /^$/, undefined],
    ["one node is down", [good, silent], /192.0.2.2, which does not answer/, true],
    ["nobody answers", [silent], /A record, or open the port.*--skip-name-check/, false],
    ["an old record is left", [good, silent, other], /2001:db8::1, where another.*AAAA/, false],
  ] as const;
  for (const [name, findings, text, isDoubt] of rows) {
    it(`says when ${name}`, () => {
      assert.match(evaluateNameProbes(findings)?.text ?? "", text);
      assert.equal(evaluateNameProbes(findings)?.isUnconfirmed, isDoubt);
    });
  }
});

describe("the ACME setting", () => {
  const spec = { directory: "https://ca.test/dir", email: "", ca: "", skipsNameCheck: false };
  const present = nextAcmeSettings(null, { spec, agreesToTerms: true }, createKey());

  it("keeps the account's key, and needs no new agreement with the same authority", () => {
    const changed = { spec: { ...spec, email: "a+b@example.com" }, agreesToTerms: false };
    const next = nextAcmeSettings({ ...present, accountUrl: "x" }, changed, createKey());
    assert.deepEqual(next, { ...present, spec: changed.spec });
    assert.equal(next.thumbprint, new AccountKey(present.accountKey).thumbprint);
  });

  it("keeps only the certificates of --ca", () => {
    const { root } = new OutsideCa();
    const given = { spec: { ...spec, ca: `${createKey()}${root}` }, agreesToTerms: true };
    assert.equal(nextAcmeSettings(null, given, createKey()).spec?.ca, root);
  });

  const rows = [
    [{ directory: "https://other.test/" }, /^--agree-terms: other.test signs only/],
    [{ directory: "" }, /^--directory/],
    [{ directory: "http://ca.test/" }, /^--directory/],
    [{ directory: "https://me:secret@ca.test/" }, /^--directory/],
    [{ directory: "https://ca.test/a\nb" }, /^--directory/],
    [{ directory: `https://ca.test/${"a".repeat(2000)}` }, /^--directory/],
    [{ email: "admin" }, /^--email/],
    [{ email: "a@example.com,b@example.com" }, /^--email/],
    [{ ca: "root.pem" }, /^--ca/],
    [{ ca: "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----" }, /^--ca/],
  ] as const;
  for (const [change, message] of rows) {
    it(`refuses ${JSON.stringify(change).slice(0, 50)}`, () => {
      const given = { spec: { ...spec, ...change }, agreesToTerms: false };
      assert.throws(() => nextAcmeSettings(present, given, ""), {
        code: "INVALID_ARGUMENT",
        message,
      });
    });
  }
});

describe("a certificate that does not name its issuer's key", () => {
  it("has no id for renewal information", () => {
    assert.equal(renewalIdOf(new OutsideCa().root), "");
  });
});
