import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { cpSync, mkdtempSync, readdirSync, rmSync, truncateSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough, Readable } from "node:stream";
import { must } from "../../src/base/assert.ts";
import { type Clock, systemClock } from "../../src/base/clock.ts";
import { systemRandom } from "../../src/base/random.ts";
import type { ResticAccess } from "../../src/platform/backups/restic/access.ts";
import { Restic } from "../../src/platform/backups/restic/restic.ts";
import { condaProgram } from "../support/programs/conda-program.ts";
import { until } from "../support/until.ts";
import { changeByte, packsOf } from "../support/volumes/repository-damage.ts";

const programs = {
  "of this host": async () => "restic",
  "0.18": () => condaProgram("restic=0.18.1", "restic"),
};

for (const [version, find] of Object.entries(programs)) {
  describe(`faults of a repository, with restic ${version}`, function () {
    this.timeout(600_000);
    const stop = new AbortController();
    const call = { signal: stop.signal, lockWaitMs: 0 };
    const deps = { clock: systemClock, random: systemRandom };
    const data = randomBytes(300_000);
    let [folder, program, savedId] = ["", "", ""];
    let access: ResticAccess;
    let restic: Restic;
    const at = (...path: string[]): string => join(folder, ...path);
    const save = (content: () => AsyncIterable<Uint8Array> = () => Readable.from([data])) =>
      restic.backup(access, { source: { file: "file", content }, tags: [] }, call);
    const pack = (index: number) => must(packsOf(access.location)[index], "a pack");

    before(async function () {
      program = (await find()) ?? "";
      if (process.getuid?.() !== 0 || program === "") this.skip();
      folder = mkdtempSync(join(tmpdir(), "skep-restic-"));
      const none = Buffer.alloc(0);
      access = {
        ...{ location: at("repository"), repositoryId: "", password: Buffer.from("password") },
        ...{ s3AccessKey: none, s3SecretKey: none, s3Region: "", s3Ca: none },
        ...{ sftpKey: none, sftpHostKeys: [], keyId: "", host: "swarm", earlierHosts: [] },
      };
      restic = new Restic({ folder: at("node"), program }, deps);
      await restic.open(access, call);
      savedId = (await save()).snapshotId;
      cpSync(access.location, at("sound"), { recursive: true });
    });
    beforeEach(() => {
      rmSync(access.location, { recursive: true });
      cpSync(at("sound"), access.location, { recursive: true });
    });
    after(() => {
      stop.abort();
      if (folder !== "") rmSync(folder, { recursive: true, force: true });
    });

    // The larger pack has the file's data, and the smaller one its folder.
    const faults: [name: string, damage: () => void, isRepaired: boolean][] = [
      ["a pack that is cut off", () => truncateSync(pack(0), 1000), true],
      ["a changed byte of data", () => changeByte(pack(0)), true],
      ["a changed byte of a folder", () => changeByte(pack(1)), false],
    ];
    for (const [name, damage, isRepaired] of faults) {
      it(`finds and repairs ${name}`, async () => {
        const { maintenance } = restic;
        damage();
        rmSync(at("node/cache"), { recursive: true }); // restic 0.18 would find a folder's sound copy there.
        const found = must(await maintenance.check(access, "all", call), "findings");
        await maintenance.rebuildIndex(access, call);
        assert.deepEqual(
          await maintenance.dropFiles(
            access,
            await maintenance.corruptFiles(access, found, call),
            call,
          ),
          [],
        );
        assert.deepEqual(await maintenance.findIncomplete(access, [savedId], call), [savedId]);
        const { snapshotId } = await save();
        if (!isRepaired) await restic.forget(access, [savedId], call);
        assert.equal(await maintenance.check(access, "all", call), undefined);
        const file = await restic.dump(access, isRepaired ? savedId : snapshotId, "file", call);
        assert.ok(Buffer.concat(file).equals(data));
      });
    }

    it("names the changed file of a snapshot", async () => {
      const file = `snapshots/${readdirSync(at("repository/snapshots"))[0]}`;
      changeByte(at("repository", file));
      const found = must(
        await restic.maintenance.check(access, { part: 1, of: 25 }, call),
        "findings",
      );
      assert.deepEqual(await restic.maintenance.corruptFiles(access, found, call), [file]);
    });

    it("removes a lock whose date looks fresh only when it has watched it for 30 minutes", async () => {
      const input = new PassThrough();
      const saved = save(() => input);
      const locks = () => readdirSync(at("repository/locks")).filter((name) => name.length === 64);
      const lock = at("repository/locks", await until("a lock", 120_000, () => locks()[0]));
      cpSync(lock, at("lock"));
      input.end("data");
      await saved;
      cpSync(at("lock"), lock);
      let passedMs = 0;
      const clock: Clock = { ...systemClock, monotonic: () => systemClock.monotonic() + passedMs };
      const other = new Restic({ folder: at("other"), program }, { ...deps, clock });
      await assert.rejects(other.forget(access, [savedId], call), /is locked/);
      passedMs = 31 * 60_000;
      await other.forget(access, [savedId], call);
      assert.deepEqual(locks(), []);
    });

    const refusals = [
      [
        404,
        "NoSuchBucket",
        "The specified bucket does not exist",
        /no repository.*bucket does not exist/,
      ],
      [
        403,
        "SignatureDoesNotMatch",
        "The request signature we calculated is another",
        /denied.*signature/,
      ],
      [403, "AccountProblem", "The bill is not paid", /restic failed.*bill is not paid/],
    ] as const;
    for (const [status, code, message, want] of refusals) {
      it(`asks S3 through the daemon's proxy, and passes on ${code}`, async () => {
        const proxy = createServer(({ url }, response) => {
          if (!url?.startsWith("http://")) return void response.destroy(); // It was not asked as a proxy.
          response
            .writeHead(status)
            .end(`<Error><Code>${code}</Code><Message>${message}</Message></Error>`);
        });
        await once(proxy.listen(0, "127.0.0.1"), "listening");
        const { port } = proxy.address() as AddressInfo;
        const httpProxy = `http://127.0.0.1:${port}`;
        const proxies = { httpProxy, httpsProxy: "", noProxy: "" };
        const behind = new Restic(
          { folder: at("behind"), program, responseTimeoutMs: 10_000 },
          { ...deps, proxies },
        );
        const key = Buffer.from("key");
        // Go uses no proxy for 127.0.0.1. This address leads to the same server.
        const s3 = {
          ...access,
          location: `s3:http://0.0.0.0:${port}/bucket`,
          s3AccessKey: key,
          s3SecretKey: key,
        };
        await assert.rejects(behind.identify(s3, call), want).finally(() => proxy.close());
      });
    }
  });
}
