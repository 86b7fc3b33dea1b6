import assert from "node:assert/strict";
import { join } from "node:path";
import { runCommand } from "../../src/base/command.ts";
import { skepVersion } from "../../src/base/version.ts";
import { TestCluster } from "../support/cluster/test-cluster.ts";
import { projectRoot } from "../support/cluster/test-daemon.ts";
import type { TestHost } from "../support/cluster/test-hosts.ts";
import { npmEnvironment } from "../support/programs/npm-environment.ts";
import { until } from "../support/until.ts";
import { type Arm64Machine, bootMachine, slowMs } from "./machine.ts";

const dockerfile = `FROM scratch
COPY busybox /bin/busybox
RUN ["/bin/busybox", "sh", "-c", "/bin/busybox --install -s /bin && mkdir /www && uname -m >/www/index.html"]
CMD ["/bin/httpd", "-f", "-h", "/www"]`;

// Each case continues from the state that the one before has left.
describe("the arm64 package on Debian 13, as a worker of this machine", function () {
  this.timeout(3 * slowMs);
  this.bail(true);
  let cluster: TestCluster;
  let host: TestHost;
  let machine: Arm64Machine;

  async function skep(line: string, ...words: string[]): Promise<string> {
    const args = ["-H", `unix://${cluster.first.socket}`, ...line.split(" "), ...words];
    const { stdout } = await runCommand(join(projectRoot, "bin/skep"), args, { timeoutMs: slowMs });
    return stdout.trim();
  }

  before(async () => {
    const maker = [join(projectRoot, "scripts/make-package.mjs"), "arm64"];
    const made = await runCommand("node", maker, { env: npmEnvironment(), timeoutMs: slowMs });
    cluster = await TestCluster.create({ managers: 1, images: [{ tag: "writer:1" }] });
    // An emulated processor can be busy for longer than the default period.
    await skep("swarm update --dispatcher-heartbeat 40s");
    host = await cluster.network.addHost();
    machine = await bootMachine(host, made.stdout.trim());
  });

  after(async () => {
    machine?.disconnect();
    await cluster?.destroy();
  });

  it("installs, and starts the daemon", async () => {
    // dpkg does not know of the dependencies, which were only unpacked.
    await machine.run("dpkg --force-depends --install /skep.deb");
    const version = await machine.run(`until [ -S /var/run/skep.sock ]; do sleep 2; done
      skep version`);
    assert.ok(version.includes(`Server: Skep ${skepVersion}`), version);
    assert.equal(await machine.run("uname -m; getconf PAGESIZE"), "aarch64\n16384\n");
  });

  it("builds an image", async () => {
    const built = await machine.run(`mkdir /site && cd /site
      cp /usr/bin/busybox .
      echo '${dockerfile}' >Dockerfile
      skep build --tag site:1 . >&2
      skep image inspect --format '{{.Architecture}}' site:1`);
    assert.equal(built, "arm64\n");
  });

  it("joins the swarm, and runs a container", async () => {
    const token = await skep("swarm join-token --quiet worker");
    // Under emulation the command can give up waiting, while the daemon goes on.
    const joining = `skep swarm join --token ${token} ${cluster.first.host.ip}:2377 2>&1 || true`;
    assert.match(await machine.run(joining), /joined a swarm|continue in the background/);
    const isReady = async () => /\barm +Ready/.test(await skep("node ls"));
    await until("the new node", slowMs, isReady, 5_000);
    const place = "--no-resolve-image --constraint node.hostname==arm";
    await skep(`service create --name site ${place} --route site.test:80,http=serve site:1`);
    assert.equal(await skep("service exec site /bin/uname -m"), "aarch64");
  });

  it("serves a route on both nodes", async () => {
    for (const { ip } of [host, cluster.first.host]) {
      const curl = ["curl", "-fsm", "30", "-H", "Host: site.test", `http://${ip}/`];
      const read = () => cluster.first.host.exec(curl).catch(() => undefined);
      assert.equal(await until(`the site at ${ip}`, slowMs, read, 2_000), "aarch64\n");
    }
  });

  it("takes over a volume from the other node", async () => {
    const flags = "--no-resolve-image --stop-signal KILL --mount source=data,target=/data";
    await skep(
      `service create --name db ${flags} --constraint node.role==manager writer:1 sleep 3600`,
    );
    await skep("service exec db sh -c", "echo kept >/data/row");
    await skep("service rm db");
    await skep("volume move data arm");
    assert.equal(await machine.run("cat /var/lib/skep/volumes/data/_data/row"), "kept\n");
  });
});
