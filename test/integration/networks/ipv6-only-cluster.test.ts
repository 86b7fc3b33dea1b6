import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { VolumeBackupJson } from "../../../src/api/wire/volume-backup.ts";
import { must } from "../../../src/base/assert.ts";
import { docker, getJson, keepLogs, skep } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestHost, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { TestRegistry } from "../../support/images/test-registry.ts";
import { answers, peerImage } from "../../support/networks/dual-stack-hosts.ts";
import {
  askPeer,
  daemonWithNameServer,
  globalAddress,
  makeIpv6Only,
  remoteAddress,
  startRouter,
  writePeerImage,
} from "../../support/networks/ipv6-only-hosts.ts";
import { until } from "../../support/until.ts";
import { plainRestic, startSftp } from "../../support/volumes/repositories.ts";

const compose = (base: string) => `
name: site
services:
  web:
    build: web
    command: [httpd, -f, -p, "0.0.0.0:80", -h, /site]
    stop_signal: SIGKILL
    networks: [secure]
    x-routes: ["site.test:80,http=serve"]
    ports: ["8080:80", { published: 8081, target: 80, mode: host }]
    deploy:
      mode: global
      update_config: { monitor: 1s }
  db:
    image: ${base}
    command: [sh, -c, "echo rows >/data/table; echo db >/tmp/index.html; exec httpd -f -h /tmp"]
    stop_signal: SIGKILL
    networks: [secure]
    volumes: ["data:/data"]
    deploy:
      placement: { constraints: [node.hostname==h3] }
      update_config: { monitor: 1s }
networks:
  secure: { driver_opts: { encrypted: "" } }
volumes:
  data:
`;

// The tests build on each other.
describe("integration: a cluster of three hosts with only IPv6", function () {
  this.timeout(300_000);
  let network: TestNetwork;
  let router: TestHost;
  let daemons: TestDaemon[] = [];
  let manager: TestDaemon;
  let registry: TestRegistry;
  /** The name of `peerImage` in the registry. */
  let base: string;
  /** What the build has fetched: the address from which the router saw it connect. */
  let page: string;

  before(async () => {
    network = await createHosts(4);
    router = must(network.hosts[3], "a fourth host");
    await startRouter(router);
    const hosts = network.hosts.slice(0, 3);
    await Promise.all(hosts.map((host) => makeIpv6Only(host, router)));
    daemons = hosts.map(daemonWithNameServer);
    manager = must(daemons[0], "a daemon");
    page = `[${globalAddress(manager.host)}]`;
    registry = await TestRegistry.start(router, "host");
    const tls = await registry.certificate("DNS:registry.test");
    const name = `registry.test:${(await registry.serve(undefined, tls)).port}`;
    base = `${name}/base:1`;
    for (const { stateDir } of hosts) {
      mkdirSync(join(stateDir, "certs.d", name), { recursive: true });
      writeFileSync(join(stateDir, "certs.d", name, "ca.crt"), tls.cert);
    }
    await Promise.all(daemons.map((daemon) => daemon.start()));
  });
  after(() => {
    keepLogs(daemons);
    registry?.close();
    return network?.destroy();
  });

  it("forms a swarm without any address flag", async () => {
    const output = await skep(manager, "swarm", "init");
    const command = must(/^ +skep (swarm join .*)$/m.exec(output)?.[1], output);
    const args = command.replaceAll("'", "").split(" ");
    for (const worker of daemons.slice(1)) await skep(worker, ...args);
    await until("three nodes", 60_000, async () => {
      const states = await skep(manager, "node", "ls", "--format={{.Status}}");
      return states === "Ready\n".repeat(3);
    });
  });

  it("pushes to a registry, and deploys a project whose build pulls from it and fetches by name", async () => {
    await skep(manager, "image", "load", "-i", await writePeerImage(manager.host));
    await docker(manager, "tag", peerImage, base);
    await docker(manager, "push", base);
    await docker(manager, "rmi", peerImage, base);
    const folder = join(manager.host.stateDir, "site");
    mkdirSync(join(folder, "web"), { recursive: true });
    const run = `RUN mkdir /site && ${askPeer("www.test")} >/site/index.html`;
    writeFileSync(join(folder, "web/Dockerfile"), `FROM ${base}\n${run}\n`);
    writeFileSync(join(folder, "compose.yaml"), compose(base));
    await skep(manager, "deploy", "-f", join(folder, "compose.yaml"));
  });

  it("serves the route and the published ports at every node, from tasks that listen on IPv4", async () => {
    for (const { host } of daemons) {
      const address = `[${globalAddress(host)}]`;
      await answers(router, `${address}:8080`, page);
      await answers(router, `${address}:8081`, page);
      for (const scheme of ["http", "https"]) {
        const curl = ["curl", "-sfk", "-m", "5", "--noproxy", "*", "--connect-to", `::${address}:`];
        const visit = () => router.exec([...curl, `${scheme}://site.test/`]).catch(() => "");
        await until(`${scheme} at ${address}`, 60_000, async () => (await visit()).trim() === page);
      }
    }
  });

  it("lets the tasks reach the outside by name, and each other over an encrypted network", async () => {
    for (const daemon of daemons) {
      const id = (await docker(daemon, "ps", "-q", "--filter=name=site_web")).trim();
      const run = async (script: string) =>
        (await docker(daemon, "exec", id, "sh", "-c", script)).trim();
      assert.equal(await run(askPeer("www.test")), `[${globalAddress(daemon.host)}]`);
      assert.equal((await run("/usr/bin/getent ahosts dual.test")).split(" ")[0], remoteAddress);
      assert.match(await run("printf 'GET / HTTP/1.0\\r\\n\\r\\n' | nc -w 20 db 80"), /\ndb$/);
    }
  });

  it("backs up the swarm and a volume to a server at an IPv6 address", async () => {
    const server = await startSftp({ ...router, ip: remoteAddress });
    const file = (name: string) => join(manager.host.stateDir, name);
    for (const [name, value] of Object.entries({ password: "password", key: server.privateKey })) {
      writeFileSync(file(name), value);
      await skep(manager, "secret", "create", name, file(name));
    }
    await skep(
      manager,
      ...["swarm", "repository", "set", server.location, "--password-secret=password"],
      ...["--sftp-key-secret=key", `--sftp-host-key=${server.hostKeyFile}`],
    );
    await skep(manager, "swarm", "repository", "backup");
    await skep(manager, "volume", "backup", "site_data");
    const [backup] = await getJson<VolumeBackupJson[]>(manager, "/swarm/volumes/site_data/backups");
    const dump = ["dump", must(backup, "a backup").ID, "/_data/table"];
    assert.equal(await plainRestic(server.folder, file("password"), ...dump), "rows\n");
  });

  it("finds no broken path between the nodes", async () => {
    assert.match(await skep(manager, "network", "check"), /h3/);
  });
});
