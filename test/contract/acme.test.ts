import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { must } from "../../src/base/assert.ts";
import { type Clock, systemClock } from "../../src/base/clock.ts";
import type { AcmeSpecInput } from "../../src/gen/skep/AcmeSpec.ts";
import { timestampMs } from "../../src/model/time.ts";
import { renewalIdOf } from "../../src/platform/sites/manager/certificates/acme/renewal.ts";
import { CertificateLeader } from "../support/certificates/certificate-leader.ts";
import { MockAuthority, problem, type Step } from "../support/certificates/mock-authority.ts";
import { dayMs, OutsideCa } from "../support/certificates/site-certificates.ts";
import { until } from "../support/until.ts";

const shop = "shop.example.com";
const blog = "blog.example.com";
const waitMs = 25_000;

describe("the leader with an ACME authority", () => {
  let skippedMs: number;
  let authority: MockAuthority;
  let leader: CertificateLeader;
  const clock: Clock = {
    ...systemClock,
    now: () => Date.now() + skippedMs,
    monotonic: () => systemClock.monotonic() + skippedMs,
    // Pauses are shortened, and deadlines are not.
    setTimer: (ms, fn) => systemClock.setTimer(ms <= 1_000 ? ms / 20 : ms, fn),
  };

  beforeEach(async () => {
    skippedMs = 0;
    authority = new MockAuthority(clock.now);
    await authority.start();
    leader = new CertificateLeader(clock);
  });

  afterEach(async () => {
    await leader.stop();
    authority.stop();
  });

  const turnOn = (given: AcmeSpecInput = {}) =>
    leader.control.setAcme({
      spec: { directory: authority.directory, ca: authority.ca.root, ...given },
      agreesToTerms: true,
    });
  const progress = (host = shop) => leader.certificate(host)?.acme;
  const issued = (host = shop, other = "") =>
    until(`a certificate for ${host}`, waitMs, () => {
      const served = leader.certificate(host)?.served;
      return served?.issuer === "ISSUER_ACME" && served.chain !== other && served;
    });
  const noted = (pattern: RegExp, host = shop) =>
    until(`the note ${pattern}`, waitMs, () => pattern.test(leader.state(host).note));

  /** Another manager leads after this time. */
  async function later(ms: number): Promise<void> {
    await leader.stop();
    skippedMs += ms;
    leader.start();
  }

  /** Lets another name get its certificate, by when the loop has looked at all. */
  async function afterOtherOrder(): Promise<void> {
    leader.route(blog);
    await issued(blog);
  }

  it("orders once for each name that it can prove, and again after two thirds of the life", async () => {
    for (const host of [shop, "*.example.com", "shop.test"]) leader.route(host);
    await turnOn({ email: "admin@example.com" });
    const first = await issued();
    assert.equal(new X509Certificate(first.chain).checkHost(shop), shop);
    assert.equal(leader.state(shop).note, "");
    assert.equal(authority.count("challenge"), 1);
    assert.deepEqual(authority.requests.find(({ step }) => step === "new-account")?.payload, {
      termsOfServiceAgreed: true,
      contact: ["mailto:admin@example.com"],
    });
    await later(59 * dayMs);
    await afterOtherOrder();
    assert.deepEqual(
      authority.orders.map(({ host }) => host),
      [shop, blog],
    );
    await later(2 * dayMs);
    assert.notEqual((await issued(shop, first.chain)).key, first.key);
  });

  for (const step of ["new-order", "challenge", "finalize", "certificate"] satisfies Step[]) {
    it(`gets one certificate when the leader is lost before the answer to ${step}`, async () => {
      const lost = new Promise<void>((resolve) => {
        authority.afterEffect = async (done) => {
          if (done !== step) return;
          authority.afterEffect = () => {};
          await leader.stop();
          resolve();
        };
      });
      leader.route(shop);
      await turnOn();
      await lost;
      leader.start();
      await issued();
      assert.equal(authority.count("finalize"), 1);
      assert.equal(authority.count("new-order"), step === "new-order" ? 2 : 1);
    });
  }

  it("renews in the window that the authority names, and says which certificate that replaces", async () => {
    const inDays = (days: number) => new Date(clock.now() + days * dayMs).toISOString();
    authority.window = { start: inDays(70), end: inDays(72) };
    leader.route(shop);
    await turnOn();
    const first = await issued();
    const daysLeft = () => (timestampMs(progress()?.renewAt) - clock.now()) / dayMs;
    await until("the authority's time", waitMs, () => daysLeft() > 69 && daysLeft() < 72);
    // As when the authority is going to revoke the certificate.
    authority.window = { start: inDays(-2), end: inDays(-1) };
    await later(dayMs / 3);
    const second = await issued(shop, first.chain);
    const id = renewalIdOf(first.chain);
    assert.equal(authority.requests.find(({ step }) => step === "renewal")?.id, id);
    assert.equal(
      authority.requests.findLast(({ step }) => step === "new-order")?.payload.replaces,
      id,
    );
    await until("a pause despite the window", waitMs, () => daysLeft() > 0 && daysLeft() < 0.05);
    authority.faults["new-order"] = ({ replaces }) =>
      replaces ? problem(409, "alreadyReplaced", "it has a successor") : undefined;
    await later(dayMs / 3);
    await issued(shop, second.chain);
  });

  it("asks the authority nothing about a name that leads elsewhere, and orders when it is right", async () => {
    leader.obstacles.set(shop, { text: "the name leads to 192.0.2.9", isUnconfirmed: false });
    leader.route(shop);
    await turnOn();
    await noted(/^the order of a certificate fails: the name leads to 192.0.2.9$/);
    assert.equal(leader.state(shop).issuer, "ISSUER_CLUSTER");
    await later(61_000);
    await afterOtherOrder();
    assert.equal(leader.state(shop).isProblem, true);
    assert.equal(authority.count("new-order"), 1);
    leader.obstacles.set(shop, { text: "one node is down", isUnconfirmed: true });
    await issued();
  });

  it("keeps to a limit across a change of leader, while other names go on", async () => {
    authority.faults["new-order"] = ({ identifiers }) =>
      identifiers?.[0]?.value === shop
        ? problem(429, "rateLimited", "too many\ncertificates", { "retry-after": "86400" })
        : undefined;
    leader.route(shop);
    await turnOn();
    await noted(/limits this swarm's requests: too many certificates \(next attempt at .* UTC\)$/);
    await later(dayMs - 600_000);
    await afterOtherOrder();
    assert.equal(authority.count("new-order"), 2);
    authority.faults = {};
    await later(600_000);
    await issued();
  });

  it("says why a validation has failed, and tries again on request", async () => {
    authority.validationError = "192.0.2.1: connection refused";
    leader.route(shop);
    await turnOn();
    await noted(/could not validate the name: 192.0.2.1: connection refused/);
    await later(15_000);
    await until("a second failure", waitMs, () => progress()?.setback?.failures === 2);
    assert.equal(progress()?.order, null);
    authority.validationError = "";
    await leader.control.retryAcme({});
    await issued();
  });

  it("shows the error of a challenge that stays pending", async () => {
    Object.assign(authority, { validationError: "no route to host", staysPending: true });
    leader.route(shop);
    await turnOn();
    await noted(/could not validate the name: no route to host/);
    authority.validationError = "";
    await later(15_000);
    await issued();
  });

  it("shows why a validation has failed just before its challenge is posted", async () => {
    const failure = { status: "invalid", attempted: "http-01", error: { detail: "timeout" } };
    authority.faults.challenge = () => void Object.assign(authority.orders[0] ?? {}, failure);
    leader.route(shop);
    await turnOn();
    await noted(/could not validate the name: timeout/);
  });

  it("gives up a validation that the authority has lost", async () => {
    authority.orders.push({ host: shop, status: "pending", attempted: "http-01", polls: -1_000 });
    leader.route(shop);
    await turnOn();
    await until("polls after the conflict", waitMs, () => authority.count("order") > 1);
    skippedMs += 120_000;
    await noted(/has not finished the validation/);
    await later(15_000);
    await issued();
  });

  it("serves the old certificate while the authority is down, and renews when it is back without our account", async () => {
    leader.route(shop);
    await turnOn();
    const first = await issued();
    authority.faults.directory = () => ({ status: 503, body: "<h1>maintenance</h1>" });
    await later(61 * dayMs);
    await noted(/expires at .*, and its renewal fails: 127.0.0.1:\d+ is down: HTTP status 503/);
    await later(3_600_000);
    assert.equal(leader.state(shop).isProblem, true);
    assert.equal(leader.certificate(shop)?.served?.chain, first.chain);
    await leader.stop();
    authority.faults = {};
    authority.hasAccount = false;
    await later(3_600_000);
    await issued(shop, first.chain);
    assert.deepEqual([leader.state(shop).note, leader.state(shop).isProblem], ["", false]);
  });

  it("orders nothing when a route is removed and comes back", async () => {
    leader.route(shop);
    await turnOn();
    const first = await issued();
    await leader.unroute(shop);
    await until("the end of serving", waitMs, () => leader.certificate(shop)?.served === null);
    leader.route(shop);
    assert.equal((await issued()).chain, first.chain);
    assert.equal(authority.count("new-order"), 1);
  });

  it("orders anew from another authority, and serves the old certificate until then", async () => {
    leader.route(shop);
    await turnOn();
    const first = await issued();
    const before = authority;
    authority = new MockAuthority(clock.now);
    before.stop();
    await authority.start();
    await turnOn();
    assert.equal(leader.certificate(shop)?.served?.chain, first.chain);
    assert.equal((await issued(shop, first.chain)).origin, authority.directory);
  });

  it("signs a request again if its nonce is refused", async () => {
    let left = 3;
    authority.faults.finalize = () => (left-- > 0 ? problem(400, "badNonce", "old") : undefined);
    leader.route(shop);
    await turnOn();
    await issued();
    assert.equal(authority.count("finalize"), 4);
  });

  const faults: readonly (readonly [string, () => AcmeSpecInput | undefined, RegExp])[] = [
    ["has an unknown root", () => ({ ca: new OutsideCa().root }), /cannot reach 127.0.0.1:\d+: /],
    ["is not there", () => void authority.stop(), /cannot reach 127.0.0.1:\d+: .*ECONNREFUSED/],
    ["is a web site", fault("directory", "<html>"), /is not an ACME directory \(HTTP status 200\)/],
    ["gives an order no URL", fault("new-order", {}), /without a valid HTTPS URL/],
    ["sends no chain", fault("certificate", "x".repeat(300_000)), /too large for a certificate/],
    [
      "signs another key",
      fault("certificate", new OutsideCa().issue({ names: [shop] }).cert),
      /does not fit its key/,
    ],
    ["signs another name", leaf({ names: [blog] }), /a certificate for another name/],
    ["lives in the past", leaf({ fromMs: 0 }), /has expired by the leader's clock/],
  ];

  for (const [name, prepare, want] of faults) {
    it(`says what is wrong with an authority that ${name}`, async () => {
      const { directory } = authority;
      leader.route(shop);
      const spec = { directory, ca: authority.ca.root, ...prepare() };
      await leader.control.setAcme({ spec, agreesToTerms: true });
      await noted(want);
      assert.equal(must(leader.certificate(shop)?.served, "a pair").issuer, "ISSUER_CLUSTER");
    });
  }

  function fault(step: Step, body: object | string): () => undefined {
    return () => void Object.assign(authority.faults, { [step]: () => ({ body }) });
  }

  function leaf(options: MockAuthority["leaf"]): () => undefined {
    return () => void Object.assign(authority.leaf, options);
  }
});
