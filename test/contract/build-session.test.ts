import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import {
  chmodSync,
  existsSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  utimesSync,
} from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { setTimeout } from "node:timers/promises";
import { must } from "../../src/base/assert.ts";
import { systemClock } from "../../src/base/clock.ts";
import { runCommand, tryCommand } from "../../src/base/command.ts";
import { describeList } from "../../src/builder/context/folder-changes.ts";
import { buildSessions } from "../../src/daemon/api/build-sessions.ts";
import type { SentBuild } from "../../src/gen/skep/SentBuild.ts";
import { secretsHeaders } from "../../src/operations/build/build-headers.ts";
import { pipedSession } from "../../src/platform/exec/worker/piped-session.ts";
import { ContextBench } from "../support/builds/context-bench.ts";
import { aNode } from "../support/fakes/builders.ts";
import { until } from "../support/until.ts";

/** Names, types, modes, times in seconds, targets of links and contents. */
function contentOf(folder: string): string {
  const script = `find . -mindepth 1 -printf '%p %y %m %Ts %l\\n' -type f -exec md5sum {} + | sort`;
  return execFileSync("sh", ["-c", script], { cwd: folder, encoding: "utf8" });
}

describe("the session of a build by skep", () => {
  let bench: ContextBench;
  let project: string;
  let seen: string;

  beforeEach(async () => {
    bench = await ContextBench.start();
    project = bench.write("project", { a: "a", "dir/b": "b", "dir/sub/c": "c", link: "-> dir" });
    bench.work = async (inputs) => {
      seen = contentOf((await inputs.folder("")).path);
    };
  });
  afterEach(() => bench.stop());

  /** Builds, and returns the names of the files that were sent. */
  async function sent(): Promise<string[]> {
    await setTimeout(30); // A file that has only just changed is sent for each build.
    await bench.build(project);
    return bench.sent.splice(0).sort((a, b) => (a < b ? -1 : 1));
  }
  const remove = (name: string) => rmSync(join(project, name), { recursive: true });

  it("sends only what has changed, and leaves the node with the same files", async () => {
    const { atime, mtime } = statSync(join(project, "a"));
    const edits: [edit: () => unknown, want: string[]][] = [
      [() => {}, ["a", "dir/b", "dir/sub/c"]],
      [() => {}, []],
      [
        () => bench.write("project", { "dir/b": "B", large: "x".repeat(700_000) }),
        ["dir/b", "large"],
      ],
      [() => utimesSync(join(bench.write("project", { a: "A" }), "a"), atime, mtime), ["a"]],
      [() => chmodSync(join(project, "dir/sub"), 0o700), []],
      [() => remove("dir/b"), []],
      [() => [remove("link"), bench.write("project", { "link/d": "d" })], ["link/d"]],
      [() => [remove("dir"), bench.write("project", { dir: "-> link" })], []],
      [() => [remove("a"), renameSync(join(project, "link"), join(project, "a"))], ["a/d"]],
      [() => [remove("a"), bench.write("project", { a: "" })], []],
    ];
    for (const [edit, want] of edits) {
      edit();
      assert.deepEqual(await sent(), want, String(edit));
      assert.equal(seen, contentOf(project), String(edit));
    }
    assert.equal((await bench.kept.entries()).length, 1);
  });

  it("drops a file that is ignored now", async () => {
    await sent();
    bench.write("project", { ".dockerignore": "dir\n!dir/sub" });
    assert.deepEqual(await sent(), [".dockerignore"]);
    assert.doesNotMatch(seen, /dir\/b/);
    assert.match(seen, /dir\/sub\/c/);
  });

  it("keeps users apart, and contexts beyond the daemon until they are removed", async () => {
    await sent();
    bench.user = "other";
    assert.equal((await sent()).length, 3);
    bench.kept = bench.reopened();
    assert.deepEqual(await sent(), []);
    for (const entry of await bench.kept.entries()) await entry.remove();
    assert.equal(existsSync(join(bench.folder, "kept")), false);
    assert.equal((await sent()).length, 3);
  });

  it("drops a context that a crash has left half changed", async () => {
    await sent();
    const [name = ""] = readdirSync(join(bench.folder, "kept"));
    rmSync(join(bench.folder, "kept", name, "state.json"));
    bench.kept = bench.reopened();
    assert.equal((await sent()).length, 3);
    assert.equal(readdirSync(join(bench.folder, "kept")).includes(name), false);
  });

  it("does not build with a deleted file that it could not remove", async () => {
    await sent();
    const [name = ""] = readdirSync(join(bench.folder, "kept"));
    rmSync(join(bench.folder, "kept", name, "files/a"));
    bench.write(join("kept", name, "files"), { "a/obstacle": "" });
    remove("a");
    await assert.rejects(sent(), /unlink/);
    await sent();
    assert.equal(seen, contentOf(project));
  });

  it("changes nothing under a running build, and sends a file once for builds side by side", async () => {
    await sent();
    const { work } = bench;
    let [path, finish] = ["", (): void => {}];
    bench.work = async (inputs) => {
      ({ path } = await inputs.folder(""));
      await new Promise<void>((resolve) => {
        finish = resolve;
      });
    };
    const [before, slow] = [contentOf(project), bench.build(project)];
    await until("the slow build", 10_000, () => path !== "");
    bench.work = work;
    bench.write("project", { a: "new" });
    remove("dir/sub");
    assert.deepEqual((await Promise.all([sent(), sent(), sent()])).flat(), ["a"]);
    assert.equal(seen, contentOf(project));
    for (const entry of await bench.kept.entries()) await entry.remove();
    assert.equal(contentOf(path), before);
    finish();
    await slow;
  });

  it("names a file that has shrunk since the list, and keeps the others", async () => {
    await sent();
    bench.write("project", { a: "long text" });
    const { push } = Array.prototype;
    bench.sent.push = () => {
      truncateSync(join(project, "a"), 2);
      return 0;
    };
    await assert.rejects(sent(), /cannot read the build context: a has changed while it was sent/);
    bench.sent.push = push;
    assert.deepEqual(await sent(), ["a"]);
    assert.equal(seen, contentOf(project));
  });

  it("gives named contexts with their own rules, and secrets", async () => {
    const more = bench.write("more", { kept: "", dropped: "", ".dockerignore": "d*\n.d*" });
    bench.work = async (inputs) => {
      assert.deepEqual(readdirSync((await inputs.folder("more")).path), ["kept"]);
      assert.deepEqual(
        [String(await inputs.secret("s")), await inputs.secret("t")],
        ["x", undefined],
      );
    };
    const contexts = new Map(Object.entries({ more, base: "docker-image://base:1" }));
    await bench.build(project, {
      contexts,
      headers: await secretsHeaders([["s", Buffer.from("x")]]),
    });
    assert.deepEqual(bench.requests[0]?.contexts, {
      more: { kind: "files" },
      base: { kind: "image", name: "base:1" },
    });
    await assert.rejects(
      bench.build(project, { contexts: new Map([["x", "https://127.0.0.1:1/x"]]) }),
      /context x must be a folder or docker-image/,
    );
  });

  it("leads a socket to an agent with the given key", async () => {
    const key = join(bench.folder, "key");
    await runCommand("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-C", "the-key", "-f", key]);
    chmodSync(key, 0o644);
    bench.work = async (inputs) => {
      assert.equal(await inputs.sshSocket("other"), undefined);
      const socket = must(await inputs.sshSocket("default"), "the socket");
      const env = { PATH: process.env["PATH"], SSH_AUTH_SOCK: socket };
      for (const _ of [1, 2])
        assert.match((await tryCommand("ssh-add", ["-l"], { env })).stdout, /the-key/);
    };
    await bench.build(project, { ssh: [`default=${key}`] });
    await assert.rejects(
      bench.build(project, { ssh: [`default=${key}.pub`] }),
      /cannot load the keys/,
    );
    await assert.rejects(bench.build(project, { ssh: ["default=/none"] }), /\/none does not exist/);
  });

  it("ends the build when the client is interrupted, and the client when the daemon stops", async () => {
    const interrupt = new AbortController();
    let hasEnded = false;
    bench.work = async (_inputs, _request, { signal }) => {
      interrupt.abort();
      await once(signal, "abort");
      hasEnded = true;
    };
    await assert.rejects(bench.build(project, {}, interrupt.signal), /interrupted/);
    await until("the end of the build", 10_000, () => hasEnded);
    bench.work = () => bench.server.stop(0);
    await assert.rejects(bench.build(project), /ended before the build did/);
  });

  it("ends the client when the relay to another node breaks during a transfer", async () => {
    const { node } = bench.backend;
    const far = node.buildSessions;
    const builder = aNode({
      spec: { annotations: { labels: { "skep.builder": "true" } } },
      description: { features: ["build-nodes"] },
    });
    const manager = {
      store: { view: () => ({ all: () => [builder], cluster: () => undefined }) },
      platform: {
        async exec({ build, stdin }: { build: SentBuild; stdin: Readable }) {
          const relay = pipedSession((pipes) => far.serveForwarded(build, pipes));
          let bytes = 0;
          stdin.on("data", (chunk: Buffer) => {
            bytes += chunk.length;
            if (bytes > 1_000_000) void relay.kill("SIGKILL");
          });
          stdin.pipe(relay.stdin);
          return { ...relay, close: () => relay.kill("SIGKILL") };
        },
      },
    };
    const member = () => ({ manager: () => manager }) as never;
    const deps = { swarm: { member, state: node.swarmState }, hostname: "", clock: systemClock };
    node.buildSessions = buildSessions(node.builder, deps);
    await sent();
    assert.deepEqual([bench.requests[0]?.isSent, seen], [true, contentOf(project)]);
    bench.write("project", { large: "x".repeat(20_000_000) });
    await assert.rejects(sent(), /ended before the build did/);
  });

  it("sends an archive to a daemon without sessions, unless the build needs one", async () => {
    await bench.server.stop(0);
    const old = createServer(async (request, response) => {
      if (!request.url?.startsWith("/build?"))
        return void response.writeHead(404).end("page not found");
      const ID = execFileSync("tar", ["-t"], { input: await buffer(request), encoding: "utf8" });
      response.end(JSON.stringify({ aux: { ID } }));
    });
    await once(old.listen(bench.socket), "listening");
    try {
      assert.match((await bench.build(project))?.ID ?? "", /^.skep.Dockerfile\n.*dir\/sub\/c/s);
      const contexts = new Map([["more", project]]);
      await assert.rejects(bench.build(project, { contexts }), /named contexts and ssh need skepd/);
    } finally {
      old.close().closeAllConnections();
    }
  });
});

describe("the list of a context", () => {
  const entry = { index: 0, mode: 0, size: 0, mtimeMs: 0, linkname: "", stamp: "" };
  const types = { d: "directory", l: "symlink", f: "file" } as const;
  const rows: [entries: [keyof typeof types, string][], isKept: boolean][] = [
    [
      [
        ["d", "a"],
        ["f", "a/..b"],
      ],
      true,
    ],
    [
      [
        ["l", "a"],
        ["f", "a/b"],
      ],
      false,
    ],
    [
      [
        ["d", "a"],
        ["l", "a"],
      ],
      false,
    ],
    [
      [
        ["d", "a"],
        ["d", "a/.."],
      ],
      false,
    ],
    [[["f", "a/b"]], false],
    [[["f", "/a"]], false],
    [[["d", ""]], false],
    [[["f", ".wh.a"]], false],
  ];
  for (const [entries, isKept] of rows) {
    it(`is ${isKept ? "" : "not "}kept with ${entries.join(" ")}`, async () => {
      const list = entries.map(([type, name]) => ({ ...entry, name, type: types[type] }));
      assert.equal((await describeList(list)) !== undefined, isKept);
    });
  }
});
