import assert from "node:assert/strict";
import type { Socket } from "node:net";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestHost } from "../../support/cluster/test-hosts.ts";
import { connectFrom } from "../../support/networks/connect-from.ts";
import { upgradeStopped } from "../../support/released/change-version.ts";
import { releasedBuild, releases } from "../../support/released/released-build.ts";
import { releasedFolder } from "../../support/testdata.ts";
import { until } from "../../support/until.ts";

const waitMs = 60_000;
/** The client's first line chooses whether the server repeats what it gets, or keeps sending by itself. */
const server = `read kind; echo $kind
[ $kind = listens ] || exec cat
while echo more; do usleep 50000; done`;
const image = {
  tag: "talker:1",
  cmd: ["nc", "-ll", "-p", "80", "-e", "sh", "/server.sh"],
  files: { "server.sh": server },
};
const kinds = ["idle", "talks", "listens"] as const;

for (const version of ["0.1.0", "0.2.0", "0.3.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0"] as const) {
  describe(`an upgrade from ${version}`, function () {
    this.timeout(600_000);
    let cluster: TestCluster;
    const connections: Connection[] = [];

    const file = join(releasedFolder, releases[version], "stack.yml");
    const deploy = () =>
      skep(cluster.first, "stack", "deploy", "-d", "--resolve-image", "never", "-c", file, "old");

    after(async () => {
      for (const connection of connections) connection.close();
      await cluster?.destroy();
    });

    // The routing mesh of the first release is replaced, which ends its connections.
    const keepsConnections = version !== "0.1.0";

    it(`serves ${keepsConnections ? "open and new" : "new"} connections of the routing mesh`, async () => {
      const build = await releasedBuild(version);
      cluster = await TestCluster.create({ managers: 1, workers: 1, images: [image], build });
      const { first, members } = cluster;
      await cluster.heartbeatEvery("60s");
      await deploy();
      const service = ["--name", "talker", "--mode", "global", "-p", "8080:80", image.tag];
      await skep(first, "service", "create", "-d", ...service);
      await cluster.converged("talker", 2, { timeoutMs: waitMs });
      for (const { host } of keepsConnections ? members : []) {
        const other = must(members.find((daemon) => daemon.host !== host)?.host, "the other host");
        for (const ip of [other.ip, host.ip, "127.0.0.1"]) {
          // Round robin takes two connections in a row to both tasks.
          for (const kind of kinds.flatMap((one) => [one, one])) {
            connections.push(await Connection.open(host, ip, kind));
          }
        }
      }

      await upgradeStopped(cluster);

      for (const { host } of members) {
        await until("today's link into the mesh", waitMs, async () =>
          /^\d+: sk\w+up@/m.test(await host.exec(["ip", "link"])),
        );
        connections.push(await Connection.open(host, host.ip, "idle"));
      }
      const dead = await Promise.all(
        connections.map(async (connection) => (await connection.works()) || connection.name),
      );
      assert.deepEqual(
        dead.filter((result) => result !== true),
        [],
      );
    });

    it("deploys a file again that it has deployed before", async () => {
      assert.match(await deploy(), /[Ss]ervice old_/);
    });
  });
}

class Connection {
  readonly name: string;
  readonly #socket: Socket;
  readonly #kind: string;
  #timer: NodeJS.Timeout | undefined;

  private constructor(from: TestHost, ip: string, kind: string) {
    this.name = `${kind} from ${from.ip} to ${ip}`;
    this.#kind = kind;
    this.#socket = connectFrom(`/run/netns/${from.name}`, ip, 8080);
    this.#socket.on("error", () => {}).once("connect", () => this.#socket.resume());
  }

  static open(from: TestHost, ip: string, kind: (typeof kinds)[number]): Promise<Connection> {
    return until(`a connection to ${ip}`, waitMs, async () => {
      const connection = new Connection(from, ip, kind);
      const socket = connection.#socket;
      socket.write(`${kind}\n`);
      if (!(await connection.#receives(0, 3_000))) return void connection.close();
      if (kind === "talks") connection.#timer = setInterval(() => socket.write("more\n"), 20);
      return connection;
    });
  }

  /** Whether data arrives that is sent from now on. */
  async works(): Promise<boolean> {
    const { bytesRead, bytesWritten } = this.#socket;
    if (this.#kind === "listens") return await this.#receives(bytesRead + 100, 20_000);
    this.#socket.write("more\n");
    return await this.#receives(bytesWritten, 20_000);
  }

  close(): void {
    clearInterval(this.#timer);
    this.#socket.destroy();
  }

  async #receives(moreThan: number, timeoutMs: number): Promise<boolean> {
    const socket = this.#socket;
    await until("data", timeoutMs, () => socket.destroyed || socket.bytesRead > moreThan).catch(
      () => {},
    );
    return !socket.destroyed && socket.bytesRead > moreThan;
  }
}
