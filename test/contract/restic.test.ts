import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough, Readable } from "node:stream";
import { must } from "../../src/base/assert.ts";
import { systemClock } from "../../src/base/clock.ts";
import { systemRandom } from "../../src/base/random.ts";
import type { ResticAccess } from "../../src/platform/backups/restic/access.ts";
import { failedFor, type Reason } from "../../src/platform/backups/restic/failure.ts";
import { Restic } from "../../src/platform/backups/restic/restic.ts";
import { standIn } from "../support/programs/stand-in.ts";
import { until } from "../support/until.ts";
import { plainRestic } from "../support/volumes/repositories.ts";

const bigBytes = 1024 * 1024;

// The cases share one repository, because each start of restic takes long.
describe("the program restic", function () {
  this.timeout(180_000);
  const stop = new AbortController();
  const call = { signal: stop.signal, lockWaitMs: 0 };
  let folder = "";
  let access: ResticAccess;
  let restic: Restic;
  const at = (...path: string[]): string => join(folder, ...path);
  const resticOf = (node: string, program = "restic"): Restic =>
    new Restic({ folder: at(node), program }, { clock: systemClock, random: systemRandom });
  const fails = (work: Promise<unknown>, reason: Reason): Promise<void> =>
    assert.rejects(work, (error) => failedFor(error, reason));
  const save = (content: () => AsyncIterable<Uint8Array>) =>
    restic.backup(access, { source: { file: "file", content }, tags: ["file"] }, call);
  const locks = (): string[] =>
    readdirSync(at("repository/locks")).filter((name) => /^[\da-f]{64}$/.test(name));
  const bigPacks = (): string[] =>
    readdirSync(at("repository/data"), { recursive: true, encoding: "utf8" })
      .map((name) => at("repository/data", name))
      .filter((path) => statSync(path).size > bigBytes);

  before(async function () {
    if (process.getuid?.() !== 0) this.skip(); // restic runs in namespaces
    folder = mkdtempSync(join(tmpdir(), "skep-restic-"));
    writeFileSync(at("password"), "password\n");
    const none = Buffer.alloc(0);
    access = {
      ...{ location: at("repository"), repositoryId: "", password: readFileSync(at("password")) },
      ...{ s3AccessKey: none, s3SecretKey: none, s3Region: "", s3Ca: none },
      ...{ sftpKey: none, sftpHostKeys: [], keyId: "", host: "swarm", earlierHosts: [] },
    };
    restic = resticOf("node");
    access = { ...access, repositoryId: (await restic.open(access, call)).id };
  });
  after(() => {
    stop.abort();
    if (folder !== "") rmSync(folder, { recursive: true, force: true });
  });

  it("tells a wrong password, a missing or other repository and a missing restic apart", async () => {
    await fails(restic.open({ ...access, password: Buffer.from("wrong") }, call), "password");
    await fails(restic.snapshots({ ...access, location: at("nothing") }, [], call), "missing");
    await fails(restic.prune({ ...access, repositoryId: "0123" }, call), "other-repository");
    await fails(resticOf("bare", "skep-no-restic").open(access, call), "no-program");
    assert.equal(existsSync(at("nothing")), false);
  });

  it("names the reason that ssh gives, although restic has ended before it could pass it on", async () => {
    const lateSsh = 'exec >&-; sleep 0.5; echo "Host key verification failed." >&2';
    const remote = { ...access, location: "sftp://root@127.0.0.1:1//repository" };
    const endStandIn = standIn("ssh", `[ "$1" != -O ] || exit 0\n${lateSsh}`);
    await fails(restic.identify(remote, call), "host-key").finally(endStandIn);
  });

  it("selects by id although one is missing, also with a restic that fails for it", async () => {
    const { snapshotId } = await save(() => Readable.from([Buffer.from("present")]));
    const missingId = "0".repeat(64);
    const strict = `#!/bin/sh\ncase "$*" in *${missingId}*) echo "Fatal: failed" >&2; exit 1;; esac\nexec restic "$@"\n`;
    writeFileSync(at("strict"), strict, { mode: 0o755 });
    for (const lister of [restic, resticOf("strict-node", at("strict"))]) {
      const found = await lister.snapshots(access, [], call, [snapshotId, missingId]);
      assert.deepEqual(
        found.map(({ id }) => id.slice(0, snapshotId.length)),
        [snapshotId],
      );
    }
    await restic.forget(access, [snapshotId], call);
  });

  for (const exitCode of [0, 3]) {
    it(`fails a removal that restic has left undone with exit code ${exitCode}`, async () => {
      const { snapshotId } = await save(() => Readable.from([Buffer.from("stays")]));
      const refusing = `#!/bin/sh\ncase "$1" in forget | prune) exit ${exitCode};; esac\nexec restic "$@"\n`;
      writeFileSync(at("refusing"), refusing, { mode: 0o755 });
      const remover = resticOf("refused-node", at("refusing"));
      await fails(remover.forget(access, [snapshotId], call), "not-removed");
      if (exitCode !== 0) await fails(remover.prune(access, call), "unknown");
      await restic.forget(access, [snapshotId], call);
    });
  }

  it("frees the space of a forgotten snapshot, and keeps the other", async () => {
    const big = await save(() => Readable.from([randomBytes(bigBytes)]));
    const small = await save(() => Readable.from([Buffer.from("kept")]));
    assert.deepEqual([big.totalBytes, bigPacks().length], [bigBytes, 1]);
    await restic.forget(access, [big.snapshotId], call);
    await restic.prune(access, call);
    assert.deepEqual([bigPacks(), locks()], [[], []]);
    await fails(restic.dump(access, big.snapshotId, "file", call), "no-snapshot");
    const kept = await restic.dump(access, small.snapshotId, "file", call);
    assert.equal(String(Buffer.concat(kept)), "kept");
  });

  it("respects a live lock, and removes that of a killed restic on its own node only", async () => {
    const input = new PassThrough();
    const killed = fails(
      save(() => input),
      "unknown",
    );
    const lock = await until("a lock", 60_000, () => locks()[0]);
    const json = await plainRestic(
      access.location,
      at("password"),
      "--no-lock",
      "cat",
      "lock",
      lock,
    );
    await fails(restic.prune(access, call), "locked");
    process.kill((JSON.parse(json) as { pid: number }).pid, "SIGKILL");
    await killed;
    input.destroy();
    await fails(resticOf("other node").prune(access, call), "locked");
    assert.deepEqual(locks(), [lock]);
    await resticOf("node").prune(access, call); // as after a restart of the daemon
    assert.deepEqual(locks(), []);
  });

  it("restores a folder, and reports damage once one byte of its data has changed", async () => {
    const data = randomBytes(bigBytes);
    mkdirSync(at("source"));
    writeFileSync(at("source/file"), data);
    const source = { folder: at("source"), entries: ["file"] };
    const { snapshotId } = await restic.backup(access, { source, tags: [] }, call);
    await restic.restore(access, { snapshotId, target: at("whole") }, call);
    assert.ok(readFileSync(at("whole/file")).equals(data));
    const pack = must(bigPacks()[0], "the pack");
    const bytes = readFileSync(pack);
    bytes.writeUInt8(bytes.readUInt8(1000) ^ 1, 1000);
    writeFileSync(pack, bytes);
    await fails(restic.restore(access, { snapshotId, target: at("damaged") }, call), "damaged");
    await fails(restic.dump(access, snapshotId, "file", call), "damaged");
  });

  it("streams a file no faster than it is read, and ends when the reader leaves", async () => {
    const zeros = Buffer.alloc(bigBytes);
    const { snapshotId } = await save(() => Readable.from(Array(32).fill(zeros)));
    let bytes = 0;
    for await (const chunk of restic.stream(access, snapshotId, "file", call)) {
      // Meanwhile restic could write it all, which would come as one chunk.
      if (bytes === 0)
        assert.equal((await restic.entry(access, snapshotId, "file", call))?.type, "file");
      assert.ok(chunk.length < bigBytes);
      bytes += chunk.length;
      if (bytes > 8 * bigBytes) break;
    }
    assert.ok(bytes > 8 * bigBytes);
  });
});
