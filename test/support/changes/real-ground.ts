import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer, type Server } from "node:net";
import { join } from "node:path";
import { Transform } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { runCommand, tryCommand } from "../../../src/base/command.ts";
import { getJson } from "../cluster/test-cluster.ts";
import { binaries, type TestDaemon } from "../cluster/test-daemon.ts";
import { tempFolder, writeFiles } from "../folders.ts";
import type { Answer, Ground } from "./ground.ts";
import type { User } from "./steps.ts";

/** Real clones, builds and clients, and a real manager. */
export class RealGround implements Ground {
  readonly sleep = sleep;
  readonly #manager: TestDaemon;
  readonly #folder = tempFolder("changes");

  constructor(manager: TestDaemon) {
    this.#manager = manager;
  }

  folderOf(user: User): string {
    return join(this.#folder, user);
  }

  async commit(files: Readonly<Record<string, string>>): Promise<void> {
    const cwd = writeFiles(join(this.#folder, "origin"), files);
    const script =
      "git init -q; git add -A; git -c user.name=t -c user.email=t@example.com commit -qm edit";
    await runCommand("sh", ["-ec", script], { cwd });
  }

  async pull(user: User): Promise<void> {
    const script =
      user === "ci"
        ? 'rm -rf ci; git clone -q --depth 1 "file://$PWD/origin" ci'
        : 'if [ -d "$0" ]; then git -C "$0" pull -q; else git clone -q origin "$0"; fi';
    await runCommand("sh", ["-ec", script, user], { cwd: this.#folder });
  }

  async skep(user: User, line: string, meanwhile?: () => Promise<void>): Promise<Answer> {
    const proxy = meanwhile && (await this.#holdingProxy(meanwhile));
    const host = `unix://${proxy?.address() ?? this.#manager.socket}`;
    const args = [
      `CI=${user === "ci" ? "true" : ""}`,
      binaries.skep,
      "-H",
      host,
      ...line.split(" "),
    ];
    const { exitCode, stdout, stderr } = await tryCommand("env", args, {
      timeoutMs: 600_000,
    }).finally(() => proxy?.close());
    return { exitCode, output: stdout + stderr };
  }

  async dockerUpdate(service: string, flag: string, value: string): Promise<void> {
    const words = flag === "--force" ? [flag] : [flag, value];
    const { exitCode, stderr } = await this.#manager.docker(
      "service",
      "update",
      "-q",
      ...words,
      service,
    );
    assert.equal(exitCode, 0, stderr);
  }

  get<T>(path: string): Promise<T> {
    return getJson(this.#manager, path);
  }

  async codeOf(image: string): Promise<string | undefined> {
    const { body } = await this.#manager.api("GET", `/images/${image.replace(/.*@/, "")}/json`);
    return /"CODE=(\d+)"/.exec(JSON.stringify(body))?.[1];
  }

  async #holdingProxy(meanwhile: () => Promise<void>): Promise<Server> {
    let held: Promise<void> | undefined;
    const server = createServer({ allowHalfOpen: true }, (client) => {
      const gate = new Transform({
        transform(chunk: Buffer, _, pass) {
          if (/^POST \S*\/releases/.test(String(chunk))) held ??= meanwhile();
          void Promise.resolve(held).finally(() => pass(null, chunk));
        },
      });
      const daemon = connect(this.#manager.socket).on("error", () => client.destroy());
      client
        .on("error", () => daemon.destroy())
        .pipe(gate)
        .pipe(daemon)
        .pipe(client);
    });
    await once(server.listen(join(this.#folder, "proxy.sock")), "listening");
    return server;
  }
}
