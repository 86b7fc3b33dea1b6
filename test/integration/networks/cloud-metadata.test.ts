import assert from "node:assert/strict";
import { createSocket, type Socket } from "node:dgram";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { bindInNamespace } from "../../../src/base/kernel/namespace-socket.ts";
import { docker, failed, skep } from "../../support/cluster/test-cluster.ts";
import { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestHost, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { buildTestImage } from "../../support/images/test-image.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { previousRelease, releasedBuild } from "../../support/released/released-build.ts";
import { until } from "../../support/until.ts";

// A test host plays the metadata service. No test may send anything to the address of a real one.

const image = "idle:1";
const label = "io.skep.cloud-metadata";
const refused = /Connection refused/;

describe("the cloud's metadata service", function () {
  this.timeout(180_000);
  let network: TestNetwork;
  let cloud: TestHost;
  let daemon: TestDaemon;
  let timeServer: Socket | undefined;

  const run = (line: string) => skep(daemon, ...line.split(" "));
  const create = (name: string, ...flags: string[]) =>
    run(
      [
        `service create -q --name ${name} --stop-signal KILL --update-monitor 1s`,
        ...flags,
        image,
      ].join(" "),
    );
  const fetchCommand = (host = cloud.ip) => `timeout 5 wget -qO- http://${host}/ 2>&1 || true`;
  const inTask = (service: string, script: string) =>
    skep(daemon, "service", "exec", service, "sh", "-c", script);
  const fetchFrom = (service: string, host?: string) => inTask(service, fetchCommand(host));
  const restart = async (...flags: string[]) => {
    await daemon.stop();
    const addresses = [cloud.ip, cloud.ipv6].map((ip) => `--cloud-metadata-address=${ip}`);
    daemon = new TestDaemon(daemon.host, "skepd", [...addresses, ...flags]);
    await daemon.start();
    await until(
      "a leader",
      60_000,
      async () => (await daemon.skep("service", "ls")).exitCode === 0,
    );
  };
  const build = async () => {
    const folder = join(daemon.host.stateDir, "context");
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, "Dockerfile"), `FROM ${image}\nRUN (${fetchCommand()}) > /answer\n`);
    await run(`build --no-cache -t built:1 ${folder}`);
    return await docker(daemon, "run", "--rm", "built:1", "cat", "/answer");
  };

  before(async () => {
    network = await createHosts(2, { ipv6: true });
    cloud = must(network.hosts[1], "a second host");
    writeFileSync(join(cloud.stateDir, "index.html"), "credentials\n");
    for (const port of ["80", "53"])
      cloud.spawn("busybox", ["httpd", "-f", "-p", port, "-h", cloud.stateDir], {
        stdio: "ignore",
      });
    const server = createSocket("udp4");
    server.bind({ fd: bindInNamespace(`/run/netns/${cloud.name}`, "udp", cloud.ip, 123) });
    timeServer = server.on("message", (_, { port, address }) => server.send("noon", port, address));
    daemon = new TestDaemon(must(network.hosts[0], "a first host"));
    daemon.build = await releasedBuild(previousRelease);
    await daemon.start();
    const archive = join(daemon.host.stateDir, "image.tar");
    writeFileSync(archive, await buildTestImage({ tag: image, cmd: ["/bin/sleep", "3600"] }));
    await run(`image load -i ${archive}`);
    await run(`swarm init --advertise-addr ${daemon.host.ip}`);
    await create("old");
    await restart();
  });

  after(async () => {
    timeServer?.close();
    await network?.destroy();
  });

  // Effect of dockerd: cloud-metadata-address
  it("refuses a new service and its commands at once, except for DNS and NTP", async () => {
    await create("new");
    assert.match(await fetchFrom("new"), refused);
    assert.match(await skep(daemon, "service", "run", "new", "sh", "-c", fetchCommand()), refused);
    assert.match(await fetchFrom("new", `${cloud.ip}:53`), /credentials/);
    const askTime = `exec 3<>/dev/udp/${cloud.ip}/123; echo >&3; timeout 5 head -c 4 <&3`;
    const [id = ""] = (await docker(daemon, "ps", "-q", "--filter", "name=new.1")).split("\n");
    const pid = (await docker(daemon, "inspect", "-f", "{{.State.Pid}}", id)).trim();
    assert.equal(
      await daemon.host.exec(["nsenter", `--net=/proc/${pid}/ns/net`, "bash", "-c", askTime]),
      "noon",
    );
  });

  it("refuses tasks over IPv6, and on bridge and macvlan networks", async () => {
    await run("network create -d overlay --ipv6 --subnet fd00:98::/64 six");
    await run("network create -d bridge --scope swarm local");
    await docker(
      daemon,
      ..."network create --config-only -o parent=eth0 --subnet 10.77.0.0/24 --ip-range 10.77.0.64/28 part".split(
        " ",
      ),
    );
    await docker(
      daemon,
      ..."network create -d macvlan --scope swarm --config-from part direct".split(" "),
    );
    await Promise.all(["six", "local", "direct"].map((name) => create(name, "--network", name)));
    assert.match(await fetchFrom("six", `[${cloud.ipv6}]`), refused);
    assert.match(await fetchFrom("six", `[${cloud.ipv6}]:53`), /credentials/);
    for (const name of ["local", "direct"]) {
      assert.match(await fetchFrom(name), refused);
      assert.match(await fetchFrom(name, `${cloud.ip}:53`), /credentials/);
    }
  });

  it("answers a service with the label, and a standalone container", async () => {
    await create("allowed", "--container-label", `${label}=true`);
    assert.match(await fetchFrom("allowed"), /credentials/);
    assert.match(
      await docker(daemon, "run", "--rm", image, "sh", "-c", fetchCommand()),
      /credentials/,
    );
    const mistyped = await daemon.skep(
      "service",
      "update",
      "--container-label-add",
      `${label}=yes`,
      "new",
    );
    assert.match(failed("the update", mistyped), /must be true or false/);
  });

  it("answers a service of the previous release until it is closed as the doctor says", async () => {
    await run("service update -q --env-add A=1 old");
    assert.match(await fetchFrom("old"), /credentials/);
    const notes = async () => (await daemon.skep("system", "doctor")).stdout;
    assert.match(await notes(), /can still reach a cloud's metadata service: old$/m);
    await run(`service update -q --container-label-add ${label}=false old`);
    assert.match(await fetchFrom("old"), refused);
    assert.doesNotMatch(await notes(), /metadata/);
    await run("service rollback -q old");
    assert.match(await fetchFrom("old"), refused);
  });

  it("answers again after the rollback of a deploy that only lacked the label", async () => {
    const project = new DeployProject(daemon, "role", {});
    const deploy = async (labels: object) => {
      const app = {
        image,
        stop_signal: "SIGKILL",
        labels,
        deploy: { update_config: { monitor: "1s" } },
      };
      project.write({ "compose.yaml": JSON.stringify({ services: { app } }) });
      await project.skep("deploy --resolve-image never");
    };
    await deploy({ [label]: "true" });
    await deploy({});
    assert.match(await fetchFrom("role_app"), refused);
    assert.match(await project.skep("rollback"), /can reach the cloud's metadata service again/);
    assert.match(await fetchFrom("role_app"), /credentials/);
  });

  // Effect of dockerd: allow-build-cloud-metadata
  it("refuses builds unless the daemon allows them, which opens no task", async () => {
    assert.match(await build(), refused);
    await restart("--allow-build-cloud-metadata");
    assert.match(await build(), /credentials/);
    assert.match(await fetchFrom("new"), refused);
  });
});
