import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { runCommand } from "../../../src/base/command.ts";
import { getJson } from "../cluster/test-cluster.ts";
import { binaries, type TestDaemon } from "../cluster/test-daemon.ts";
import { call, containerRequest, waitTimeoutMs } from "../cluster/troubled-nodes.ts";
import { buildTestImage } from "../images/test-image.ts";
import { until } from "../until.ts";
import type { TestDisk } from "./test-disk.ts";

/** A sole manager whose power is cut, and a second daemon for the commands that need one. */
export class CutBench {
  readonly disk: TestDisk;
  readonly daemon: TestDaemon;
  readonly peer: TestDaemon;
  #clients = new AbortController();

  constructor(disk: TestDisk, peer: TestDaemon) {
    this.disk = disk;
    this.daemon = disk.daemon;
    this.peer = peer;
  }

  /** Makes the swarm, and the container and volume "old", whose files every cut must leave. */
  async prepare(): Promise<void> {
    await this.post("/images/load", await buildTestImage());
    await this.init();
    const Cmd = [
      "sh",
      "-c",
      "[ -e /v/file ] && exec sleep 600; echo precious | tee /file > /v/file",
    ];
    await this.post("/containers/create?name=old", {
      ...containerRequest({ Binds: ["old:/v"] }),
      Cmd,
    });
    await this.post("/containers/old/start");
    await this.post("/containers/old/wait");
    await this.sync();
  }

  async assertOldData(): Promise<void> {
    assert.match(await this.text("/containers/old/archive?path=/file"), /precious/);
    assert.equal(this.volumeFile("old", "file"), "precious\n");
  }

  async sync(): Promise<void> {
    await runCommand("sync", ["-f", this.disk.path("")]);
  }

  /** Also fails for an error in a stream of progress. */
  async post(path: string, body?: unknown): Promise<void> {
    assert.doesNotMatch(JSON.stringify(await call(this.daemon, "POST", path, body)), /errorDetail/);
  }

  async delete(path: string): Promise<void> {
    await call(this.daemon, "DELETE", path);
  }

  /** The answer to a GET; "" if there is no such object. */
  async text(path: string): Promise<string> {
    const { status, body } = await this.daemon.api("GET", path);
    assert.ok([200, 404].includes(status), `GET ${path}: ${JSON.stringify(body)}`);
    return status === 404 ? "" : JSON.stringify(body);
  }

  async has(path: string): Promise<boolean> {
    return (await this.text(path)) !== "";
  }

  async skep(line: string): Promise<string> {
    const args = ["-H", `unix://${this.daemon.socket}`, ...line.split(" ")];
    return (
      await runCommand(binaries.skep, args, { signal: this.#clients.signal, timeoutMs: 180_000 })
    ).stdout;
  }

  /** Ends the running commands of `skep`, which would otherwise go on after the boot. */
  endClients(): void {
    this.#clients.abort();
    this.#clients = new AbortController();
  }

  /** Writes a file of the user's, which is not on the disk, and returns its path. */
  localFile(name: string, content: string): string {
    const path = join(this.daemon.host.stateDir, "user", name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, content);
    return path;
  }

  volumeFile(volume: string, name: string): string | undefined {
    const path = this.disk.path(`volumes/${volume}/_data/${name}`);
    return existsSync(path) ? readFileSync(path, "utf8") : undefined;
  }

  /** Waits until the daemon is in no swarm, or serves its swarm. Returns whether it is in one. */
  async isMember(daemon = this.daemon): Promise<boolean> {
    type Info = { Swarm: { LocalNodeState: string; ControlAvailable: boolean; Error: string } };
    const state = await until("a settled membership", waitTimeoutMs, async () => {
      const { Swarm } = await getJson<Info>(daemon, "/info");
      assert.notEqual(Swarm.LocalNodeState, "error", Swarm.Error);
      if (Swarm.ControlAvailable && (await daemon.api("GET", "/nodes")).status !== 200)
        return false;
      return Swarm.LocalNodeState !== "pending" && Swarm.LocalNodeState;
    });
    return state === "active";
  }

  async init(daemon = this.daemon): Promise<void> {
    await call(daemon, "POST", "/swarm/init", {
      ListenAddr: "0.0.0.0",
      AdvertiseAddr: daemon.host.ip,
    });
  }

  async leave(daemon = this.daemon): Promise<void> {
    if (await this.isMember(daemon)) await call(daemon, "POST", "/swarm/leave?force=1");
  }

  /** Makes one of the two daemons a worker in the other's swarm. */
  async join(worker: TestDaemon): Promise<void> {
    const manager = must(
      [this.daemon, this.peer].find((daemon) => daemon !== worker),
      "a manager",
    );
    const { JoinTokens } = await getJson<{ JoinTokens: { Worker: string } }>(manager, "/swarm");
    const target = { RemoteAddrs: [manager.host.ip], JoinToken: JoinTokens.Worker };
    await call(worker, "POST", "/swarm/join", {
      ListenAddr: "0.0.0.0",
      AdvertiseAddr: worker.host.ip,
      ...target,
    });
  }

  /** Begins with an empty swarm, because tasks and a repository would make each later boot slow. */
  async renewSwarm(): Promise<void> {
    await this.leave(this.peer);
    await this.leave();
    await this.init();
  }
}
