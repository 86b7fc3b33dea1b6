import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { systemClock } from "../../../../src/base/clock.ts";
import type { CopySource } from "../../../../src/builder/dockerfile/plan.ts";
import { BuildFiles } from "../../../../src/builder/files/build-files.ts";
import { copyOf, Roots } from "./roots.ts";

describe("ADD from a server", () => {
  const roots = new Roots();
  let origin = "";
  let answer: RequestListener;
  const server = createServer((request, response) => answer(request, response));
  const serveFiles: RequestListener = (request, response) => {
    readFile(join(roots.host, request.url?.split("?")[0] ?? "")).then(
      (bytes) => response.end(bytes),
      () => response.writeHead(404).end(),
    );
  };
  const actionOf = (source: CopySource, to = "/") => copyOf(to, { sources: [source] });
  const add = (source: CopySource, to = "/", build = roots.build()) =>
    build.copy(actionOf(source, to), { source: undefined, target: roots.target });
  const url = (path: string, checksum = "", unpack = false, base = origin): CopySource => ({
    kind: "url",
    url: base + path,
    checksum,
    unpack,
  });
  const git = (fields = {}): CopySource => ({
    kind: "git",
    remote: `${origin}/r/.git`,
    ref: "",
    subdir: "",
    checksum: "",
    keepGitDir: false,
    ...fields,
  });

  before(async () => {
    await once(server.listen(0, "127.0.0.1"), "listening");
    origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  });
  after(() => server.close().closeAllConnections());

  it("follows redirects, and gives the file its URL's name, mode 600 and the server's time", async () => {
    answer = ({ url: path, headers }, response) => {
      if (path !== "/real") response.writeHead(302, { location: "/real" }).end();
      else
        response
          .writeHead(200, { "last-modified": new Date(5000).toUTCString() })
          .end(headers.authorization ?? "no");
    };
    await add(url("/a%2Bb?x=1", "", false, origin.replace("//", "//u:p@")));
    await add(url("/"));
    await add(url("/..%2F.."), "/d/");
    assert.equal(
      roots.listing(),
      "__unnamed__=no(600) a+b=Basic dTpw(600) d/ d/__unnamed__=no(600)",
    );
    assert.equal(roots.sh(roots.target, "stat -c %Y a+b"), "5");
  });

  it("checks the checksum, unpacks only on demand, and names no secret in errors", async () => {
    answer = serveFiles;
    roots.sh(roots.host, "f a; tar -czf t a");
    const sum = `sha512:${createHash("sha512")
      .update(await readFile(join(roots.host, "t")))
      .digest("hex")}`;
    await add(url("/t", sum, true));
    await add(url("/t"));
    assert.equal(roots.sh(roots.target, "echo *"), "a t");
    await assert.rejects(add(url("/a", sum)), /cannot download http:.*\/a: digest mismatch/);
    await assert.rejects(add(url("/b?token=x")), {
      message: `cannot download ${origin}/b: the server answers 404 Not Found`,
    });
    answer = (_, response) =>
      response.writeHead(200, { "content-length": 9 }).write("a", () => response.destroy());
    await assert.rejects(add(url("/cut")), { code: "UNAVAILABLE" });
  });

  it("downloads an unchanged file only when it is copied, and then only that version", async () => {
    let [version, downloads] = ["1", 0];
    answer = ({ headers }, response) => {
      const isKnown = headers["if-none-match"] === version;
      downloads += isKnown ? 0 : 1;
      response.writeHead(isKnown ? 304 : 200, { etag: version }).end(isKnown ? "" : version);
    };
    const digestIn = (build = roots.build()) => build.digestRemote(actionOf(url("/v")));
    const [first, second, third] = [roots.build(), roots.build(), roots.build()];
    const digest = await digestIn(first);
    await add(url("/v"), "/a", first);
    assert.deepEqual(
      [await digestIn(second), await digestIn(third), downloads],
      [digest, digest, 1],
    );
    await add(url("/v"), "/b", second);
    version = "2";
    await assert.rejects(add(url("/v"), "/c", third), /has changed during the build/);
    assert.notEqual(await digestIn(), digest);
    assert.equal(roots.listing(), "a=1(600) b=1(600)");
  });

  it("uses the daemon's proxy", async () => {
    answer = (request, response) => response.end(request.url);
    const proxies = { httpProxy: origin, httpsProxy: "", noProxy: "" };
    const files = new BuildFiles({ clock: systemClock, insecureRegistries: [], proxies });
    await add(url("/a", "", false, "http://files.test"), "/", roots.build({}, files));
    assert.equal(roots.listing(), "a=http://files.test/a(600)");
  });

  for (const [name, source] of [
    ["a download", () => url("/a")],
    ["git", git],
  ] as const) {
    it(`ends ${name} with the build`, async () => {
      const stop = new AbortController();
      const closed = new Promise((resolve) => {
        answer = ({ socket }) => {
          socket.on("close", resolve);
          stop.abort(new Error("the client has left"));
        };
      });
      await assert.rejects(
        add(source(), "/", roots.build({ signal: stop.signal })),
        /the client has left/,
      );
      await closed;
    });
  }

  it("takes branches, tags, commits, folders and submodules from Git", async () => {
    const logins = new Set<string | undefined>();
    answer = (request, response) => {
      logins.add(request.headers.authorization);
      serveFiles(request, response);
    };
    const first = roots.sh(
      roots.host,
      `g() { git -c user.name=n -c user.email=n@example.com -c protocol.file.allow=always "$@" >/dev/null 2>&1; }
      g init s; cd s; f m; g add .; g commit -m m; g update-server-info; cd ..
      g init -b trunk r; cd r; f d/a; chmod +x d/a; g add .; g commit -m 1; g tag -a v1 -m v1; git rev-parse HEAD
      g submodule add ../s s; g config -f .gitmodules submodule.s.url ${origin}/s/.git; g commit -am 2
      g update-server-info`,
    );
    await add(git({ ref: "v1", checksum: first.slice(0, 7) }), "/1");
    await add(git({ ref: first, subdir: "d" }), "/2");
    assert.equal(roots.listing(), "1/ 1/d/ 1/d/a=d/a(755) 2/ 2/a=d/a(755)");
    await add(git(), "/3");
    assert.equal(roots.sh(roots.target, "ls -A 3/s"), "m");
    await add(git({ ref: "v1", keepGitDir: true }), "/4");
    assert.equal(roots.sh(roots.target, "git -C 4 describe --dirty"), "v1");
    await assert.rejects(add(git({ checksum: first })), /but --checksum is/);
    logins.clear();
    const secret = async (id: string) =>
      id === "GIT_AUTH_HEADER" ? Buffer.from("Bearer t\n") : undefined;
    await assert.rejects(
      add(git({ ref: "gone" }), "/", roots.build({ secret })),
      /has no branch or tag gone/,
    );
    assert.deepEqual([...logins], ["Bearer t"]);
    await assert.rejects(
      add(git({ remote: join(roots.host, "r") })),
      /transport 'file' not allowed/,
    );
  });
});
