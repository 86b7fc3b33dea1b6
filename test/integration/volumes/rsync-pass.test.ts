import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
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
import { Level } from "level";
import { sleep, systemClock } from "../../../src/base/clock.ts";
import { Jail } from "../../../src/platform/storage/worker/rsync/jail.ts";
import {
  type PassOptions,
  runPass,
  takeInventory,
} from "../../../src/platform/storage/worker/rsync/pass.ts";
import { folderSender } from "../../../src/platform/storage/worker/rsync/sender.ts";
import { describeFiles, makeAwkwardFiles } from "../../support/volumes/awkward-files.ts";

describe("passes of rsync", function () {
  this.timeout(120_000);
  let root = "";
  let source = "";
  let copy = "";
  const sh = (script: string) => execFileSync("sh", ["-ec", script], { cwd: source });
  const assertEqualTrees = () => assert.deepEqual(describeFiles(copy), describeFiles(source));
  // A listing trusts no file that was changed in the last seconds.
  const letFilesAge = () => sleep(systemClock, 3_100);
  const pass = (isLive: boolean, options: Partial<PassOptions> = {}) =>
    runPass({
      from: folderSender(source, systemClock),
      to: copy,
      workFolder: join(root, "work"),
      isLive,
      signal: new AbortController().signal,
      clock: systemClock,
      ...options,
    });

  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), "skep-rsync-"));
    source = join(root, "the source");
    copy = join(root, "copy");
    mkdirSync(source);
  });

  afterEach(() => rmSync(root, { recursive: true }));

  for (const isRemote of [false, true]) {
    it(`copies all kinds of files and metadata, ${isRemote ? "with" : "without"} compression`, async () => {
      makeAwkwardFiles(source);
      const from = folderSender(source, systemClock, isRemote);
      await pass(true, { from });
      assertEqualTrees();
      await pass(false, { from });
      assertEqualTrees();
    });
  }

  it("finds changes that keep size and time, and reads no other files", async () => {
    sh(`mkdir a b; echo 1 > a/f; echo 2 > b/f; echo 3 > same; echo 4 > one; ln one two; echo 5 > mapped
      head -c 1000000 /dev/urandom > untouched; touch -d @1000 a/f b/f same one`);
    const script = `import mmap, os
memory = mmap.mmap(os.open("mapped", os.O_RDWR), 0); memory[0] = 54; print(flush=True); input(); memory[0] = 55`;
    const mapper = spawn("python3", ["-c", script], { cwd: source });
    await once(mapper.stdout, "data");
    await letFilesAge();
    await pass(true);
    mapper.stdin.end("\n");
    await once(mapper, "exit");
    sh("mv a c; mv b a; mv c b; echo 8 > same; rm two; echo 9 > two; touch -d @1000 same two");
    let comparedBytes = 0;
    await pass(false, { onProgress: (_, total) => (comparedBytes = total) });
    assertEqualTrees();
    assert.equal(readFileSync(join(copy, "mapped"), "utf8"), "7\n");
    assert.equal(comparedBytes, 12);
  });

  it("follows files that become folders or links, and the reverse", async () => {
    sh("mkdir -p folder/full gone; touch file folder/full/f gone/f; ln -s /usr/bin link");
    await pass(true);
    sh("rm -r folder file gone link; mkdir file link; touch folder file/f link/sh");
    await pass(false);
    assertEqualTrees();
  });

  it("sends only the changed blocks of a large file, and nothing of one that was renamed", async () => {
    sh(`head -c 4000000 /dev/urandom > 'log  1'; head -c 50000000 /dev/urandom > table
      for name in a b c; do head -c 1000000 /dev/urandom > $name; done`);
    await letFilesAge();
    await pass(true);
    sh(`mv 'log  1' 'log\n2'; mv a x; mv b a; mv x b; ln c d
      for page in $(seq 0 50 4999); do printf x | dd of=table bs=8192 seek=$page conv=notrunc status=none; done`);
    const sender = folderSender(source, systemClock, true);
    let sentBytes = 0;
    const send: typeof sender.send = (request) =>
      sender.send({
        ...request,
        write: (data) => {
          sentBytes += data.length;
          return request.write(data);
        },
      });
    await pass(false, { from: { isRemote: true, send } });
    assertEqualTrees();
    // These are the two files that have swapped their names, and a hundred blocks.
    assert.ok(sentBytes < 2_000_000 + 100 * 1024 + 100_000, `${sentBytes} bytes`);
  });

  it("keeps the holes of a file that only the last pass sees", async () => {
    await pass(true);
    sh("truncate -s 50M sparse; echo end >> sparse");
    await pass(false);
    assertEqualTrees();
    assert.ok(statSync(join(copy, "sparse")).blocks < 1_000);
  });

  describe("after an inventory of the copy", () => {
    const work = () => join(root, "work");
    const changes = () => readFileSync(join(work(), "changes"), "utf8").split("\0").slice(0, -1);
    const lastPass = async () => {
      await takeInventory({ to: copy, workFolder: work(), signal: new AbortController().signal });
      await pass(false);
    };
    // Each row has a folder of its own: what is there first, and what happens to it after the live pass.
    const rows = [
      ["echo 1 > f; touch -d @1000 f", "echo 2 > f; touch -d @1000 f"],
      [
        "mkdir -p a/s b/s; echo 1 > a/s/f; echo 2 > b/s/f; touch -d @1 ?/s/f",
        "mv a c; mv b a; mv c b",
      ],
      ["mkdir -p d/e; touch f d/e/f", "rm -r d f; mkdir f; touch d f/f"],
      ["mkdir e; echo 1 > e/f; ln -s e d", "rm d; mkdir d; echo 2 > d/f"],
      ["mkdir d e; echo 1 > d/f; echo 2 > e/f", "rm -r d; ln -s e d"],
      ["mkdir a b; echo 1 > a/f; ln a/f b/f", "mv a c"],
      ["echo 1 > f; ln f g; touch -d @1 f", "rm g; echo 2 > g; touch -d @1 g"],
      ["echo 1 > f; mkdir d", "ln f d/g"],
      ["touch f; mkdir d; ln -s a l; mkfifo p", "chmod 700 f d p; chown -h 7:8 f d l p"],
      [
        "touch f; mkdir d",
        `python3 -c 'import os; [os.setxattr(n, "user.a", b"1") for n in "fd"]'`,
      ],
      [
        "touch 'a b=c' '#d' '[e]*\\'",
        "for name in *; do echo 1 > \"$name\"; done; touch 'f\ng' ./-h",
      ],
      ["mkdir -p d/e; touch d/e/f", "rm d/e/f"],
    ] as const;

    it("gives rsync only what has changed, and misses nothing", async () => {
      makeAwkwardFiles(source);
      sh("mkdir still hidden hidden/d; touch removed still/a still/b hidden/d/f");
      for (const [index, [first]] of rows.entries()) sh(`mkdir ${index}; cd ${index}; ${first}`);
      await letFilesAge();
      await pass(true);
      // The copy is like this if the folder had another name while rsync came by.
      rmSync(join(copy, "hidden"), { recursive: true });
      mkdirSync(join(copy, "other/d"), { recursive: true });
      for (const [index, [, then]] of rows.entries()) sh(`cd ${index}; ${then}`);
      sh("rm removed; chmod 711 .");
      await lastPass();
      assertEqualTrees();
      assert.deepEqual(
        changes().filter((path) => path === "." || path.startsWith("./still")),
        [],
      );
    });

    it("copies the mode of an empty folder", async () => {
      await pass(true);
      sh("chmod 750 .");
      await lastPass();
      assertEqualTrees();
    });

    it("walks through the whole tree if the changes are too many for a list", async () => {
      sh("touch old");
      await pass(true);
      sh(`mv old new; python3 -c 'import os; [os.link("new", str(n)) for n in range(20000)]'`);
      await lastPass();
      assert.equal(existsSync(join(work(), "changes")), false);
      assert.deepEqual(readdirSync(copy).sort(), readdirSync(source).sort());
    });
  });

  it("bears files that come and go during a live pass", async () => {
    const script =
      "while [ ! -e ../end ]; do mkdir d; (cd d; seq 300 | xargs touch); rm -r d; done";
    const churn = spawn("timeout", ["100", "sh", "-c", script], { cwd: source });
    try {
      for (let round = 0; round < 5; round++) await pass(true);
    } finally {
      writeFileSync(join(root, "end"), "");
      await once(churn, "exit");
    }
    await pass(false);
    assertEqualTrees();
  });

  it("shows a script nothing of the host through links or devices", async () => {
    writeFileSync(join(root, "secret"), "secret");
    sh(
      `ln -s '${root}/secret' absolute; ln -s ../secret relative; mknod zero c 1 5; echo own > own`,
    );
    const script = `for name in absolute relative zero /proc/1/root${root}/secret own; do head -c 6 $name || :; done
      touch written || :`;
    const jail = new Jail({ folder: source, access: "ro", script, args: [], onMessage: () => {} });
    assert.equal((await jail.output.toArray()).join(""), "own\n");
    assert.equal(await jail.ended, 0);
    sh("test ! -e written");
  });

  it("gives a script none of the files that LevelDB has open", async () => {
    const database = new Level(join(root, "database"));
    await database.open();
    const script = "ls -l /proc/self/fd | grep -c database || :";
    const jail = new Jail({ folder: source, access: "ro", script, args: [], onMessage: () => {} });
    const output = (await jail.output.toArray()).join("");
    await database.close();
    assert.equal(output, "0\n");
  });

  it("names a source that is missing, and leaves the copy alone", async () => {
    sh("echo 1 > kept");
    await pass(true);
    const from = folderSender(join(root, "nothing"), systemClock);
    await assert.rejects(pass(false, { from }), /nothing does not exist/);
    assertEqualTrees();
  });
});
