import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { untilAborted } from "../../src/base/async/deadline.ts";
import { type Clock, systemClock } from "../../src/base/clock.ts";
import type { DnsSpecInput } from "../../src/gen/skep/DnsSpec.ts";
import type { RunHook } from "../../src/platform/exec/manager/hook.ts";
import { siteProblems } from "../../src/platform/problems/manager/detection/site-problems.ts";
import { askServer } from "../../src/platform/sites/manager/certificates/dns/ask-server.ts";
import { CertificateLeader } from "../support/certificates/certificate-leader.ts";
import { MockAuthority } from "../support/certificates/mock-authority.ts";
import { aService, aServiceSpec } from "../support/fakes/builders.ts";
import { NameServers } from "../support/networks/name-servers.ts";
import { until } from "../support/until.ts";

const [resolver, primary, secondary] = ["192.0.2.53", "192.0.2.1", "192.0.2.2"];
const wildcard = "*.example.com";
const record = "_acme-challenge.example.com";
const waitMs = 25_000;

describe("the leader with DNS-01", () => {
  let authority: MockAuthority;
  let leader: CertificateLeader;
  let names: NameServers;
  let calls: string[];
  let written: string[];
  let fault: RunHook | undefined;
  let skippedMs = 0;
  const clock: Clock = {
    ...systemClock,
    monotonic: () => systemClock.monotonic() + skippedMs,
    setTimer: (ms, fn) => systemClock.setTimer(ms <= 5_000 ? ms / 50 : ms, fn),
  };

  // Like many real ones, it replaces all values of the record.
  const runHook: RunHook = async (call, signal) => {
    const [action, name = "", value = "", zone] = ["ACTION", "NAME", "VALUE", "ZONE"].map(
      (key) => call.variables[`SKEP_DNS_${key}`],
    );
    calls.push(`${action} ${name} in ${zone}`);
    if (fault) return fault(call, signal);
    for (const server of written)
      names.records.set(server, action === "add" ? [[name, "TXT", value]] : []);
    return { kind: "done" };
  };

  beforeEach(async () => {
    [calls, written, fault] = [[], [primary, secondary], undefined];
    [authority, names] = [new MockAuthority(clock.now), new NameServers()];
    await Promise.all([authority.start(), names.start(primary), names.start(secondary)]);
    await names.start(resolver, [
      ...[1, 2, 3].map((n) => ["example.com", "NS", `ns${n}.example.net`] as const),
      ...[1, 2, 3].map((n) => [`ns${n}.example.net`, "A", `192.0.2.${n}`] as const),
      ["example.org", "NS", "ns2.example.net"],
    ]);
    leader = new CertificateLeader(clock, {
      runHook,
      askServer: (question, _, signal) => names.ask(question, systemClock, signal),
    });
    leader.memory.seed(
      "service",
      aService({ spec: aServiceSpec({ annotations: { name: "dns" } }) }),
    );
  });

  afterEach(async () => {
    await leader.stop();
    authority.stop();
    names.stop();
  });

  const spec = () => ({ directory: authority.directory, ca: authority.ca.root });
  const turnOn = (given: DnsSpecInput, ...hosts: string[]) => {
    for (const host of hosts) leader.route(host);
    const dns = { hook: "dns", resolver, ...given };
    return leader.control.setAcme({ spec: { ...spec(), dns }, agreesToTerms: true });
  };
  const done = (host: string) =>
    until(`a certificate for ${host}`, waitMs, () => {
      const { served, acme } = leader.certificate(host) ?? {};
      return served?.issuer === "ISSUER_ACME" && !acme?.record;
    });
  const noted = (pattern: RegExp) =>
    until(`the note ${pattern}`, waitMs, () => pattern.test(leader.state(wildcard).note));
  const polled = () =>
    until(
      "polls",
      waitMs,
      () => names.questions.filter((question) => question.startsWith(secondary)).length > 4,
    );

  it("proves a wildcard and its domain, which need not lead to the swarm, and removes the records", async () => {
    leader.obstacles.set("example.com", { text: "no address", isUnconfirmed: false });
    await turnOn({}, wildcard, "example.com");
    await Promise.all([done(wildcard), done("example.com")]);
    const want = ["add", "add", "remove", "remove"].map(
      (action) => `${action} ${record} in example.com`,
    );
    assert.deepEqual(calls.sort(), want);
    assert.deepEqual(
      authority.orders.map(({ attempted }) => attempted),
      ["dns-01", "dns-01"],
    );
    assert.deepEqual(
      names.questions.filter(
        (question) => question.startsWith(resolver) && question.endsWith(record),
      ),
      [],
    );
  });

  it("waits for each server of the zone that answers, also across a change of leader", async () => {
    written = [primary];
    await turnOn({}, wildcard);
    await polled();
    skippedMs += 120_000;
    await noted(/the TXT record _acme-challenge.example.com has not reached ns2.example.net: /);
    await leader.stop();
    assert.equal(authority.count("challenge"), 0);
    names.records.set(secondary, names.records.get(primary) ?? []);
    await leader.control.retryAcme({});
    leader.start();
    await done(wildcard);
    assert.deepEqual([calls.length, authority.count("new-order")], [2, 1]);
  });

  it("removes the record of a route that is removed meanwhile", async () => {
    leader.memory.clock.advance(clock.now() - leader.memory.clock.now());
    written = [primary];
    await turnOn({}, wildcard);
    await polled();
    await leader.unroute(wildcard);
    skippedMs += 120_000;
    await until("the removal", waitMs, () => names.records.get(primary)?.length === 0);
  });

  it("tries a removal three times", async () => {
    written = [primary];
    await turnOn({}, wildcard);
    await polled();
    fault = async () => ({ kind: "failed", exitCode: 1, output: "busy" });
    names.records.set(secondary, names.records.get(primary) ?? []);
    await done(wildcard);
    assert.equal(calls.filter((call) => call.startsWith("remove")).length, 3);
  });

  it("tells of a removed hook before a renewal needs it", async () => {
    await turnOn({}, wildcard);
    await done(wildcard);
    const { store } = leader.memory;
    const problems = () => JSON.stringify(siteProblems(store.view(), clock.now()));
    assert.doesNotMatch(problems(), /hook/);
    await store.update((tx) => tx.remove("service", tx.byName("service", "dns")?.id ?? ""));
    assert.match(problems(), /--dns-hook: the hook dns is no service any more/);
  });

  it("follows a CNAME into another zone", async () => {
    written = [secondary];
    names.records.set(primary, [[record, "CNAME", "Shop.acme.example.org"]]);
    await turnOn({}, wildcard);
    await done(wildcard);
    assert.equal(calls[0], "add shop.acme.example.org in example.org");
  });

  for (const target of [record, "$(id).example.org"]) {
    it(`runs no hook for a CNAME to ${target}`, async () => {
      names.records.set(primary, [[record, "CNAME", target]]);
      await turnOn({}, wildcard);
      await noted(/correct its CNAME record/);
      assert.deepEqual(calls, []);
    });
  }

  it("shows why the hook fails, and wastes no validation", async () => {
    fault = async () => ({ kind: "failed", exitCode: 1, output: "bad token" });
    await turnOn({}, wildcard);
    await noted(/the hook dns has exited with code 1: bad token/);
    assert.equal(authority.count("challenge"), 0);
  });

  it("orders the names of other domains while hooks hang", async () => {
    fault = (_, signal) => untilAborted(new Promise(() => {}), signal);
    await turnOn(
      { domains: ["*.Example.com."] },
      ...[..."abcde"].map((one) => `${one}.example.com`),
    );
    await until("the hooks", waitMs, () => calls.length === 4);
    leader.route("myexample.com");
    await done("myexample.com");
    assert.deepEqual([calls.length, authority.orders.at(-1)?.attempted], [4, "http-01"]);
  });

  it("refuses wrong settings, and keeps the hook and the binding for a client that knows neither", async () => {
    await assert.rejects(turnOn({ hook: "nope" }), /--dns-hook: there is no service "nope"/);
    await assert.rejects(turnOn({ hook: "" }), /need --dns-hook/);
    await assert.rejects(turnOn({ domains: ["a b"] }), /--dns-domain "a b"/);
    await assert.rejects(turnOn({ resolver: "192.0.2.1:99999" }), /--dns-resolver/);
    const first = await turnOn({});
    const bind = (key: string) =>
      leader.control.setAcme({ spec: spec(), binding: { keyId: "k", key } });
    await assert.rejects(bind("key: x"), /--eab-key-file/);
    await bind("k".repeat(43));
    const { acme } = await leader.control.setAcme({ spec: spec() });
    assert.deepEqual([acme?.spec?.dns?.hook, acme?.binding], ["dns", { keyId: "k", key: "" }]);
    assert.notEqual(acme?.thumbprint, first.acme?.thumbprint);
    assert.doesNotMatch(JSON.stringify(await leader.control.getCluster({})), /k{43}/);
  });

  it("asks by TCP if UDP brings no answer", async () => {
    const echo = createServer((socket) => socket.on("error", () => {}).pipe(socket));
    await once(echo.listen(0, "127.0.0.1"), "listening");
    const server = `127.0.0.1:${(echo.address() as AddressInfo).port}`;
    const question = { server, name: record, type: "TXT", isRecursive: false } as const;
    const answer = await askServer(question, systemClock, new AbortController().signal);
    echo.close();
    assert.equal(answer?.questions[0]?.name, record);
  });

  it("does not read an answer that claims 65,535 records", async () => {
    const socket = createSocket("udp4", (query, { port }) =>
      socket.send(query.fill(255, 4, 12), port, "127.0.0.1"),
    );
    await once(socket.bind(0, "127.0.0.1"), "listening");
    const server = `127.0.0.1:${socket.address().port}`;
    const question = { server, name: record, type: "TXT", isRecursive: false } as const;
    const answer = await askServer(question, systemClock, new AbortController().signal);
    socket.close();
    assert.equal(answer, undefined);
  });
});
