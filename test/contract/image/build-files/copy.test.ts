import assert from "node:assert/strict";
import { existsSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { mount, unmount } from "../../../../src/base/kernel/linux.ts";
import { resolveInRoot } from "../../../../src/builder/files/resolve-path.ts";
import { copyRows } from "./copy-rows.ts";
import { copyOf, Roots } from "./roots.ts";

describe("COPY, ADD and WORKDIR on real folders", () => {
  const roots = new Roots();
  const copy = (action = copyOf(". /"), build = roots.build(), isContext = false) =>
    build.copy(action, { source: { folder: roots.source, isContext }, target: roots.target });

  for (const [name, source, target, words, want, fields] of copyRows) {
    it(name, async () => {
      roots.sh(roots.source, source);
      roots.sh(roots.target, target);
      const done = copy(copyOf(words, fields));
      if (want instanceof RegExp) return await assert.rejects(done, want);
      assert.deepEqual(await done, []);
      assert.equal(roots.listing(), want);
    });
  }

  it("keeps hard links, devices, times, attributes, and names that are not UTF-8", async () => {
    const capability = "bytes.fromhex('01000002' + '00040000' + '00' * 12)";
    roots.sh(
      roots.source,
      `f d/a "$(printf 'x\\377/y\\376')"; ln d/a h; mknod n c 260 70000; ln -s h l; head -c 3000000 /dev/urandom >big
      python3 -c "import os; os.setxattr('h', 'security.capability', ${capability})
for name in 'd', 'h': os.setxattr(name, 'user.k', b'v')"
      touch -h -d @1000.5 d h l`,
    );
    await copy();
    const facts = `find . -mindepth 1 | sort | xargs stat -c '%N %h %F %t:%T %.3Y' | cat -v; cksum big
      python3 -c "import os; print([(k, os.getxattr(n, k)) for n in 'dh' for k in sorted(os.listxattr(n))])"`;
    const withoutNow = (text: string) => text.replace(/(\d{10})\.\d+/g, "$1");
    assert.equal(
      withoutNow(roots.sh(roots.target, facts)),
      withoutNow(roots.sh(roots.source, facts)),
    );
  });

  it("gives a context's files to root, and warns of an unknown owner", async () => {
    roots.sh(roots.source, "f a; chown 3:4 a");
    await copy(copyOf("a /"), roots.build(), true);
    assert.deepEqual(await copy(copyOf("a /b", { chown: "ann" })), [
      "user ann is not in the image's /etc/passwd, so root takes its place",
    ]);
    assert.equal(roots.listing(), "a=a b=a");
  });

  it("unpacks what other programs have compressed, but only archives", async () => {
    const programs = roots.sh(
      roots.source,
      "for p in xz bzip2 zstd; do command -v $p || true; done",
    );
    for (const [index, program] of ["gzip", ...programs.split("\n").filter(Boolean)].entries()) {
      roots.sh(
        roots.source,
        `f a; tar -c a | ${program} >t; head -c 3000000 /dev/zero | ${program} >z`,
      );
      await copy(copyOf(`ADD t z /${index}/`));
      assert.deepEqual(readdirSync(join(roots.target, String(index))), ["a", "z"]);
    }
  });

  it("takes links to the host as paths of their own root", async () => {
    roots.sh(roots.host, "f secret");
    roots.sh(roots.source, 'ln -s "$HOST" l; ln -s ../host r; f d/l/a; tar -C d -cf t l/a');
    roots.sh(roots.target, 'ln -s "$HOST" l; ln -s ../host r');
    for (const path of ["l/secret", "r/secret", "l/*", "r"]) {
      await assert.rejects(copy(copyOf(`${path} /`)), { code: "NOT_FOUND" });
    }
    for (const words of ["t /l/", "t /r/t", "d /", "ADD t /"]) await copy(copyOf(words));
    await roots.build().makeFolder({ kind: "mkdir", path: "/r/w", user: "" }, roots.target);
    assert.deepEqual(readdirSync(roots.host), ["secret"]);
    assert.deepEqual(readdirSync(join(roots.target, roots.host)), ["a", "t"]);
    assert.deepEqual(resolveInRoot(roots.target, "/r/../r/new"), {
      path: "/host/new",
      stats: undefined,
    });
  });

  it("gives only the new folders of a WORKDIR to the user", async () => {
    roots.sh(roots.target, "mkdir x");
    await roots.build().makeFolder({ kind: "mkdir", path: "/x/y/z", user: "5" }, roots.target);
    assert.equal(roots.listing(), "x/ x/y/(5:5) x/y/z/(5:5)");
  });

  it("stops inside a large file, and leaves no file open", async () => {
    roots.sh(roots.source, "mkdir d; truncate -s 4G d/big");
    const stop = new AbortController();
    const done = copy(copyOf(". /"), roots.build({ signal: stop.signal }));
    while (!existsSync(join(roots.target, "d/big"))) await setImmediate();
    stop.abort(new Error("the client has left"));
    await assert.rejects(done, /the client has left/);
    assert.ok(statSync(join(roots.target, "d/big")).size < 4 * 2 ** 30);
    assert.equal(roots.sh("/", `ls -l /proc/${process.pid}/fd | grep ${roots.top} || true`), "");
  });

  it("names the file that does not fit on the disk, and keeps the cause", async () => {
    roots.sh(roots.source, "head -c 99999 /dev/zero >big");
    mount("tmpfs", roots.target, "tmpfs", 0, "size=8k");
    try {
      const error = await copy().catch((thrown) => thrown);
      assert.equal(error.message, "cannot copy /big: no space left on device");
      assert.equal(error.cause.code, "ENOSPC");
    } finally {
      unmount(roots.target);
    }
  });

  it("runs more jobs than it has threads", async () => {
    roots.sh(roots.source, "f a");
    await Promise.all([..."123456"].map((name) => copy(copyOf(`a /${name}`))));
    assert.equal(roots.listing(), "1=a 2=a 3=a 4=a 5=a 6=a");
  });
});
