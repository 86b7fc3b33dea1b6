import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { WebSocket } from "ws";
import { must } from "../../../src/base/assert.ts";
import { startSshd, writeApiCertificates } from "../../support/cluster/remote-access.ts";
import { failed, skep } from "../../support/cluster/test-cluster.ts";
import { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestHost, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { ConsoleProcess } from "../../support/console/console-process.ts";
import { assertAccessible, TestBrowser, visit } from "../../support/console/test-browser.ts";
import { freePort } from "../../support/networks/free-port.ts";
import { until } from "../../support/until.ts";

describe("access to the console", function () {
  this.timeout(180_000);
  const tunnels: ChildProcess[] = [];
  let network: TestNetwork;
  let host: TestHost;
  let daemon: TestDaemon;
  let browser: TestBrowser;
  let server: ConsoleProcess;
  let address: string;
  let page: Page;

  before(async () => {
    network = await createHosts(1);
    host = must(network.hosts[0], "the host");
    mkdirSync(host.stateDir, { recursive: true });
    writeApiCertificates(host.stateDir, host.ip);
    const access = join(host.stateDir, "access");
    writeFileSync(access, "good: admin\n");
    daemon = new TestDaemon(host, "skepd", [...tlsFlags("server"), "--access-file", access]);
    [browser] = await Promise.all([
      TestBrowser.launch(),
      daemon.start(),
      startSshd(daemon, host.stateDir),
    ]);
    server = new ConsoleProcess(["-H", `unix://${daemon.socket}`]);
    await skep(daemon, "swarm", "init", "--advertise-addr", host.ip);
    address = await server.newAddress();
    page = await browser.open(address);
    await isLive(page);
  });

  afterEach(() => browser.assertClean());

  after(async () => {
    for (const tunnel of tunnels) tunnel.kill();
    await Promise.all([browser?.close(), server?.stop(), network?.destroy()]);
  });

  it("survives a reload, without a key in the address or a cookie", async () => {
    assert.doesNotMatch(page.url(), /key/);
    await page.reload();
    await isLive(page);
    assert.deepEqual(await page.context().cookies(), []);
  });

  it("is refused with a used key, and granted with a new one", async () => {
    const other = await browser.open(address);
    await other.getByText("This key is wrong or has been used").waitFor();
    await assertAccessible(other, "wrong-key");
    await other.goto(await server.newAddress());
    await isLive(other);
    await other.close();
  });

  it("is refused with a wrong key, a wrong token or another origin", async () => {
    const { origin } = new URL(address);
    const login = await fetch(`${origin}/console/login`, { method: "POST", body: '"wrong"' });
    assert.equal(login.status, 401);
    for (const [token, from, status] of [
      ["wrong", origin, 401],
      [await tokenOf(page), "http://127.0.0.1:1", 403],
    ] as const) {
      const headers = { Authorization: `Bearer ${token}`, Origin: from };
      assert.equal((await fetch(`${origin}/api/nodes`, { headers })).status, status);
      const socket = new WebSocket(`${origin}/console/cluster`, ["skep", token], { origin: from });
      await assert.rejects(once(socket, "open"), /403/);
    }
  });

  it("is not starved by more streams than a browser has HTTP connections", async () => {
    await page.evaluate(`Promise.all(Array.from({ length: 12 }, () => new Promise((onopen) => {
      const socket = new WebSocket("/console/stream?path=/events", ["skep", "${await tokenOf(page)}"]);
      socket.onopen = () => onopen();
    })))`);
    const tab = await page.context().newPage();
    await tab.goto(page.url());
    await isLive(tab);
    await tab.close();
  });

  it("names a port that is in use", async () => {
    const result = await daemon.skep("dashboard", "--port", new URL(address).port);
    assert.match(failed("dashboard", result), /it is in use; choose another one with --port/);
  });

  it("names an expired certificate instead of starting", async () => {
    await assert.rejects(startOnHost(tlsFlags("expired")).newAddress(), /cert\.pem .*expired/);
  });

  for (const way of ["TLS", "ssh"]) {
    it(`works over ${way}, and through ssh -L with another local port`, async () => {
      const remote = startOnHost(way === "TLS" ? tlsFlags("good") : ["-H", `ssh://${host.ip}`]);
      const far = await browser.open(await forward(await remote.newAddress()));
      await isLive(far);
      await visit(far, "nodes/h1");
      await far.getByLabel("New label").fill(`way=${way}`);
      await far.keyboard.press("Enter");
      await far.getByRole("row", { name: `way ${way}` }).waitFor();
      await far.close();
      assert.equal(await remote.stop(), 130);
    });
  }

  it("shows the cluster to a deployer, and offers a change once the right is granted", async () => {
    writeFileSync(join(host.stateDir, "access"), "good: deploy=shop\n");
    const far = await browser.open(await forward(await startOnHost(tlsFlags("good")).newAddress()));
    await far.getByRole("link", { name: "h1" }).click();
    await far.getByRole("region", { name: "Labels" }).waitFor();
    assert.equal(await far.getByLabel("New label").count(), 0);
    writeFileSync(join(host.stateDir, "access"), "good: admin\n");
    await far.getByLabel("New label").waitFor();
  });

  function tlsFlags(name: string): string[] {
    const at = (file: string): string => join(host.stateDir, name, `${file}.pem`);
    const files = ["--tlscacert", at("ca"), "--tlscert", at("cert"), "--tlskey", at("key")];
    return ["-H", `tcp://${host.ip}:2376`, "--tlsverify", ...files];
  }

  function startOnHost(flags: readonly string[]): ConsoleProcess {
    const env = { ...process.env, PATH: `${host.stateDir}/bin:${process.env["PATH"]}` };
    return new ConsoleProcess(flags, (file, args, options) =>
      host.spawn(file, args, { ...options, env }),
    );
  }

  /** Forwards a local port to a console on the test host, and returns its local address. */
  async function forward(remote: string): Promise<string> {
    const url = new URL(remote);
    const port = await freePort();
    const proxy = `ProxyCommand=nsenter --net=/run/netns/${host.name} busybox nc %h %p`;
    const ssh = [join(host.stateDir, "bin/ssh"), "-N", "-o", proxy, "-L", `${port}:${url.host}`];
    tunnels.push(spawn("setpriv", ["--pdeathsig", "KILL", ...ssh, host.ip], { stdio: "ignore" }));
    url.host = `localhost:${port}`;
    await until("the tunnel", 60_000, () => fetch(url).catch(() => undefined));
    return url.href;
  }
});

function isLive(page: Page): Promise<void> {
  return page.getByText("Live from h1").waitFor();
}

function tokenOf(page: Page): Promise<string> {
  return page.evaluate('localStorage.getItem("skep-token")');
}
