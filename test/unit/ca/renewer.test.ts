import assert from "node:assert/strict";
import { chmod, readFile, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { silentLogger } from "../../../src/base/log.ts";
import { KeyFile } from "../../../src/ca/node/key-file.ts";
import { CertificateRenewer, renewalTimeMs, renewalWaitMs } from "../../../src/ca/node/renewer.ts";
import type { TlsIdentity } from "../../../src/rpc/credentials.ts";
import { CaFixture } from "../../support/certificates/ca-fixtures.ts";
import { FakeClock } from "../../support/fakes/fake-clock.ts";
import { tempFolder } from "../../support/folders.ts";

const nowMs = Date.UTC(2026, 0, 15, 12);
const hourMs = 3_600_000;
const random = { float: () => 0.5, bytes: (count: number) => new Uint8Array(count) };

describe("the certificate renewer", () => {
  const ca = new CaFixture(nowMs);

  function start(renew: () => Promise<void>, clock: FakeClock) {
    const listeners = new Set<(identity: TlsIdentity) => void>();
    const identity = ca.identity("n1", "worker", 19 * hourMs); // 20 h with the backdated one: due at 65 % = 13 h
    const source = {
      current: () => identity,
      onChange: (fn: (identity: TlsIdentity) => void) => {
        listeners.add(fn);
        return () => listeners.delete(fn);
      },
    };
    const renewer = new CertificateRenewer({
      identity: source,
      renew,
      clock,
      random,
      log: silentLogger,
    });
    renewer.start();
    return renewer;
  }

  it("picks a time within 50 to 80 % of the validity period", () => {
    const at = (float: number) =>
      renewalTimeMs({ fromMs: 0, untilMs: 100 }, { ...random, float: () => float });
    assert.deepEqual([at(0), at(1)], [50, 80]);
  });

  it("renews when due, after a clock jump and on request, and retries after failures", async () => {
    const clock = new FakeClock(nowMs);
    let calls = 0;
    let failures = 1;
    const renewer = start(async () => {
      calls += 1;
      if (failures > 0) {
        failures -= 1;
        throw new Error("no manager");
      }
    }, clock);
    await clock.run(11 * hourMs);
    assert.equal(calls, 0);
    renewer.renewNow();
    await clock.run(1);
    assert.equal(calls, 1);
    await clock.run(2_000);
    assert.equal(calls, 2);
    await renewer.stop();
    assert.equal(clock.pending, 0);
  });

  const plan = { fromMs: 1_000_000, dueMs: 9_000_000, isRequested: false, retryAtMs: 0 };
  const waits: { name: string; given: Partial<typeof plan>; nowMs: number; want: number }[] = [
    { name: "long before the renewal", given: {}, nowMs: 5_000_000, want: 60_000 },
    { name: "shortly before the renewal", given: {}, nowMs: 8_999_000, want: 1_000 },
    { name: "when the renewal is due", given: {}, nowMs: 9_000_000, want: 0 },
    { name: "long after the certificate expired", given: {}, nowMs: 9e12, want: 0 },
    { name: "before the certificate is valid", given: {}, nowMs: 999_999, want: 0 },
    { name: "when the certificate becomes valid", given: {}, nowMs: 1_000_000, want: 60_000 },
    {
      name: "when a renewal was requested",
      given: { isRequested: true },
      nowMs: 5_000_000,
      want: 0,
    },
    {
      name: "after a failure",
      given: { isRequested: true, retryAtMs: 130_000 },
      nowMs: 5_000_000,
      want: 30_000,
    },
    {
      name: "after a failure, when the clock was corrected",
      given: { retryAtMs: 130_000 },
      nowMs: 5_000_000,
      want: 60_000,
    },
    { name: "a failure long ago", given: { retryAtMs: 5 }, nowMs: 9e9, want: 0 },
  ];
  for (const { name, given, nowMs: at, want } of waits) {
    it(`waits ${want / 1000} s ${name}`, () => {
      assert.equal(renewalWaitMs({ ...plan, ...given }, at, 100_000), want);
    });
  }

  it("waits before it renews a new certificate that is due already", async () => {
    const clock = new FakeClock(nowMs + 30 * hourMs);
    let calls = 0;
    const renewer = start(async () => {
      calls += 1;
    }, clock);
    await clock.run(10 * 60_000);
    assert.ok(calls > 1 && calls <= 11, `${calls} renewals in 10 minutes`);
    await renewer.stop();
  });

  it("notices when the clock jumps ahead", async () => {
    let offsetMs = 0;
    class JumpingClock extends FakeClock {
      override now(): number {
        return super.now() + offsetMs;
      }
    }
    const clock = new JumpingClock(nowMs);
    let calls = 0;
    const renewer = start(async () => {
      calls += 1;
      offsetMs = 0;
    }, clock);
    await clock.run(hourMs);
    offsetMs = 12 * hourMs;
    await clock.run(5 * 60_000);
    assert.equal(calls, 1);
    await renewer.stop();
  });
});

describe("the key file", () => {
  const ca = new CaFixture(nowMs);
  let folder: string;
  beforeEach(() => {
    folder = tempFolder("keys");
  });

  it("stores an identity that only its owner can read", async () => {
    const file = new KeyFile(join(folder, "certificates"));
    assert.equal(await file.load(), undefined);
    const identity = ca.identity("n1", "manager");
    await file.save(identity);
    assert.deepEqual(await file.load(), identity);
    const { mode } = await stat(join(folder, "certificates", "swarm-node.key"));
    assert.equal(mode & 0o777, 0o600);
    await file.remove();
    assert.equal(await file.load(), undefined);
  });

  it("survives a crash between writing the key and the certificate", async () => {
    const file = new KeyFile(folder);
    const [old, next] = [ca.identity("n1", "worker"), ca.identity("n1", "manager")];
    await file.save(old);
    await writeFile(join(folder, "swarm-node.key.next"), next.privateKeyPem, { mode: 0o600 });
    assert.deepEqual(await file.load(), old);
    await writeFile(join(folder, "swarm-node.crt"), next.certificatePem);
    assert.deepEqual(await file.load(), next);
    assert.equal(await readFile(join(folder, "swarm-node.key"), "utf8"), next.privateKeyPem);
  });

  it("keeps the key of a pending request when the current identity changes", async () => {
    const file = new KeyFile(folder);
    const [old, next] = [ca.identity("n1", "worker"), ca.identity("n1", "worker")];
    await file.save(old);
    await file.saveNextKey(next.privateKeyPem);
    const renewed = { ...old, rootCaPem: old.rootCaPem.repeat(2) };
    await file.save(renewed);
    assert.deepEqual(await file.load(), renewed);
    assert.equal(await file.loadNextKey(), next.privateKeyPem);
    await file.relock([], "secret");
    assert.deepEqual([await file.isLocked(), await file.hasUnencryptedKey()], [true, false]);
    assert.equal(await file.loadNextKey(["wrong"]), undefined);
    assert.equal(await file.loadNextKey(["secret"]), next.privateKeyPem);
    await file.relock(["secret"], "");
    assert.deepEqual([await file.isLocked(), await file.hasUnencryptedKey()], [false, true]);
    await file.save(next);
    assert.deepEqual(await file.load(), next);
    assert.equal(await file.loadNextKey(), undefined);
  });

  it("ignores a pending key that is damaged or that other users can read", async () => {
    const file = new KeyFile(folder);
    await file.save(ca.identity("n1", "worker"));
    await file.saveNextKey(ca.identity("n1", "worker").privateKeyPem);
    await chmod(join(folder, "swarm-node.key.next"), 0o644);
    assert.equal(await file.loadNextKey(), undefined);
    await writeFile(join(folder, "swarm-node.key.next"), "x");
    assert.equal(await file.loadNextKey(), undefined);
  });

  it("reports damaged files", async () => {
    const file = new KeyFile(folder);
    await file.save(ca.identity("n1", "worker"));
    await writeFile(join(folder, "swarm-node.key"), "x");
    await assert.rejects(file.load(), /is missing, damaged or not the key/);
    await file.save({
      ...ca.identity("n1", "worker"),
      rootCaPem: new CaFixture(nowMs).root.certificatePem,
    });
    await assert.rejects(file.load(), /was not issued by the root/);
  });
});
