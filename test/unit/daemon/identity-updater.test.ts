import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { must } from "../../../src/base/assert.ts";
import { ClusterError } from "../../../src/base/errors.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { systemRandom } from "../../../src/base/random.ts";
import { caHandlers } from "../../../src/ca/issuing/ca-server.ts";
import { crossSign } from "../../../src/ca/issuing/cross-sign.ts";
import { createRootCa } from "../../../src/ca/issuing/root-ca.ts";
import { Signer } from "../../../src/ca/issuing/signer.ts";
import { KeyFile } from "../../../src/ca/node/key-file.ts";
import { CurrentIdentity } from "../../../src/daemon/keys/current-identity.ts";
import { IdentityUpdater } from "../../../src/daemon/keys/identity-updater.ts";
import { createCaState, issueForSelf } from "../../../src/manager/ca/ca-state.ts";
import type { TlsIdentity } from "../../../src/rpc/credentials.ts";
import { CaFixture } from "../../support/certificates/ca-fixtures.ts";
import { aNode } from "../../support/fakes/builders.ts";
import { FakeClock } from "../../support/fakes/fake-clock.ts";
import { createMemoryStore } from "../../support/fakes/memory-proposer.ts";
import { tempFolder } from "../../support/folders.ts";

const dayMs = 86_400_000;
const nowMs = Date.UTC(2026, 0, 15, 12);
const ca = new CaFixture(nowMs);
const noBytes = Buffer.alloc(0);
const availability = "ACTIVE" as const;
/** TLS does not take what has expired. */
const unknownCaller = {
  peer: undefined,
  remoteAddress: "10.0.0.2:4321",
  signal: new AbortController().signal,
};

interface Given {
  readonly clock: FakeClock;
  readonly identity?: TlsIdentity;
  /** What the state says of this node; undefined on a worker, which has no state. */
  readonly role?: "MANAGER" | "WORKER";
  readonly isRemoved?: boolean;
}

function updaterOf({ clock, identity = ca.identity("m1", "manager"), role, isRemoved }: Given) {
  const holder = new CurrentIdentity(identity);
  const saved: TlsIdentity[] = [];
  const { store, seed } = createMemoryStore(clock);
  const blacklistedCertificates = isRemoved === true ? [{ nodeId: "m1", expiry: null }] : [];
  seed("cluster", { ...ca.cluster(), blacklistedCertificates });
  seed("node", aNode({ id: "m1", role: role ?? "WORKER" }));
  const signer = new Signer({ clock, clientIdentity: undefined });
  const manager = { issueForSelf: (csr: string) => issueForSelf(store.view(), signer, "m1", csr) };
  const updater = new IdentityUpdater({
    identity: holder,
    save: async (changed) => void saved.push(changed),
    saveNextKey: async () => {},
    loadNextKey: async () => undefined,
    managers: () => ["10.0.0.1:2377"],
    manager: () => (role === undefined ? undefined : manager),
    // Nobody can be reached: the others' certificates have expired too, by this clock.
    channels: {
      unary: async () => {
        throw new ClusterError("UNAVAILABLE", "certificate has expired");
      },
    },
    clock,
    log: silentLogger,
  });
  return { updater, holder, saved };
}

describe("an expired certificate that no other manager renews", () => {
  const cases: { name: string; given: Omit<Given, "clock">; atMs: number; want: boolean }[] = [
    {
      name: "a manager, long after it expired",
      given: { role: "MANAGER" },
      atMs: 200 * dayMs,
      want: true,
    },
    {
      name: "a manager, at the moment it expires",
      given: { role: "MANAGER" },
      atMs: 90 * dayMs,
      want: true,
    },
    {
      name: "a manager whose clock is far behind",
      given: {
        role: "MANAGER",
        identity: new CaFixture(nowMs + dayMs, ca.root).identity("m1", "manager"),
      },
      atMs: 0,
      want: true,
    },
    {
      name: "a manager whose certificate is good",
      given: { role: "MANAGER" },
      atMs: dayMs,
      want: false,
    },
    { name: "a worker", given: {}, atMs: 200 * dayMs, want: false },
    {
      name: "a manager that was demoted",
      given: { role: "WORKER" },
      atMs: 200 * dayMs,
      want: false,
    },
    {
      name: "a manager that was removed",
      given: { role: "MANAGER", isRemoved: true },
      atMs: 200 * dayMs,
      want: false,
    },
  ];
  for (const { name, given, atMs, want } of cases) {
    it(`${want ? "is renewed by" : "is kept by"} ${name}`, async () => {
      const clock = new FakeClock(nowMs + atMs);
      const { updater, holder, saved } = updaterOf({ ...given, clock });
      const before = holder.current();
      if (!want) {
        await assert.rejects(updater.renew());
        assert.equal(holder.current(), before);
        return;
      }
      await updater.renew();
      const after = holder.current();
      const { validFrom, validTo } = new X509Certificate(after.certificatePem);
      assert.ok(Date.parse(validFrom) < clock.now() && Date.parse(validTo) > clock.now());
      assert.deepEqual(saved, [after], "on disk before it counts");
      assert.equal(after.role, "manager");
    });
  }

  it("is replaced after the clock jumped a year ahead and back", async () => {
    let offsetMs = 400 * dayMs;
    class JumpingClock extends FakeClock {
      override now(): number {
        return super.now() + offsetMs;
      }
    }
    const clock = new JumpingClock(nowMs);
    const { updater, holder } = updaterOf({ role: "MANAGER", clock });
    await updater.renew();
    assert.ok(Date.parse(new X509Certificate(holder.current().certificatePem).validFrom) > nowMs);
    offsetMs = 0;
    await updater.renew();
    const { validFrom, validTo } = new X509Certificate(holder.current().certificatePem);
    assert.ok(Date.parse(validFrom) < nowMs && Date.parse(validTo) > nowMs);
  });
});

describe("a new certificate that was issued but never used", () => {
  const given = ca.identity("w1", "worker");
  const lateMs = nowMs + 100 * dayMs;
  let folder: string;
  beforeEach(() => {
    folder = tempFolder("updater");
  });

  const cases: {
    name: string;
    clockMs?: number;
    isAnswerLost?: true;
    isDiskFull?: true;
    want: RegExp;
  }[] = [
    { name: "the answer was lost", isAnswerLost: true, want: /the leader died/ },
    { name: "this node's clock was behind", clockMs: nowMs, want: /the clocks of this node/ },
    { name: "the disk was full", isDiskFull: true, want: /no space left/ },
  ];
  const all = cases.flatMap((each) => [
    { ...each, restarts: false },
    { ...each, restarts: true, name: `${each.name}, and the daemon was restarted` },
  ]);
  for (const { name, clockMs = lateMs, isAnswerLost, isDiskFull, restarts, want } of all) {
    it(`can be requested again with the expired one when ${name}`, async () => {
      const file = new KeyFile(folder);
      await file.save(given);
      const managersClock = new FakeClock(lateMs);
      const { store, seed } = createMemoryStore(managersClock);
      seed("cluster", ca.cluster());
      const certificate = { certificate: Buffer.from(given.certificatePem) };
      seed("node", aNode({ id: "w1", role: "WORKER", certificate }));
      const { issueNodeCertificate } = caHandlers({
        state: createCaState({
          store,
          isLeader: () => true,
          leaderAddress: () => undefined,
          readBarrier: async () => {},
        }),
        signer: new Signer({ clock: managersClock, clientIdentity: undefined }),
        clock: managersClock,
        random: systemRandom,
      });
      let isFirst = true;
      let nodesMs = clockMs;
      const updaterOver = (holder: CurrentIdentity) =>
        new IdentityUpdater({
          identity: holder,
          save: async (changed) => {
            if (isFirst && isDiskFull) throw new Error("no space left");
            await file.save(changed);
          },
          saveNextKey: (key) => file.saveNextKey(key),
          loadNextKey: () => file.loadNextKey(),
          managers: () => ["10.0.0.1:2377"],
          manager: () => undefined,
          channels: {
            unary: async <Request, Response>(
              _: string,
              __: string,
              ___: string,
              input: Request,
            ) => {
              const request = {
                csr: noBytes,
                token: "",
                availability,
                expired: null,
                managerObstacle: "",
                ...input,
              };
              const answer = await issueNodeCertificate(request, unknownCaller);
              if (isFirst && isAnswerLost) throw new ClusterError("UNAVAILABLE", "the leader died");
              return answer as Response;
            },
          },
          clock: { now: () => nodesMs },
          log: silentLogger,
        });
      let holder = new CurrentIdentity(given);
      let updater = updaterOver(holder);
      await assert.rejects(updater.renew(), want);
      assert.equal(holder.current(), given);
      isFirst = false;
      nodesMs = lateMs;
      if (restarts) {
        holder = new CurrentIdentity(must(await file.load(), "the identity of before"));
        assert.deepEqual(holder.current(), given);
        updater = updaterOver(holder);
      }
      await updater.renew();
      assert.deepEqual(await file.load(), holder.current());
      assert.equal(await file.loadNextKey(), undefined);
      const { validTo } = new X509Certificate(holder.current().certificatePem);
      assert.ok(Date.parse(validTo) > lateMs);
    });
  }
});

describe("the root certificates that a node trusts", () => {
  const clock = new FakeClock(nowMs);
  const next = createRootCa(nowMs);
  const both = ca.root.certificatePem + next.certificatePem;

  it("are those that managers send, and are stored", async () => {
    const { updater, holder, saved } = updaterOf({ clock });
    await updater.updateTrustedRoots(both);
    await updater.updateTrustedRoots(`\n${both.replaceAll("\n", "\r\n")}${ca.root.certificatePem}`);
    assert.equal(holder.current().rootCaPem, both);
    assert.equal(saved.length, 1, "the same roots are no change");
    await updater.updateTrustedRoots(ca.root.certificatePem);
    assert.equal(holder.current().rootCaPem, ca.root.certificatePem);
  });

  it("are kept when the new ones are empty or do not cover the node's certificate", async () => {
    const { updater, holder, saved } = updaterOf({ clock });
    await updater.updateTrustedRoots(next.certificatePem);
    await updater.updateTrustedRoots("");
    assert.equal(holder.current().rootCaPem, ca.root.certificatePem);
    assert.equal(saved.length, 0);
  });

  it("may be the old root alone for a certificate under the cross-signed new root", async () => {
    const own = new CaFixture(nowMs, next).identity("m1", "manager");
    const cross = crossSign(next.certificatePem, ca.root, nowMs);
    const identity = { ...own, certificatePem: own.certificatePem + cross, rootCaPem: both };
    const { updater, holder } = updaterOf({ clock, identity });
    await updater.updateTrustedRoots(ca.root.certificatePem); // the rotation is reverted
    assert.equal(holder.current().rootCaPem, ca.root.certificatePem);
  });
});
