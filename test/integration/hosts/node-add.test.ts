import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { runCommand, tryCommand } from "../../../src/base/command.ts";
import { skepVersion } from "../../../src/base/version.ts";
import {
  cacheNode,
  type HostShell,
  makeSshHome,
  noOwnDaemon,
  startSshHost,
} from "../../support/cluster/ssh-hosts.ts";
import { httpGet, nodesOf, skep, tasksOf } from "../../support/cluster/test-cluster.ts";
import { projectRoot, TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestHost, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { buildTestImage } from "../../support/images/test-image.ts";
import { webImage } from "../../support/images/web-image.ts";
import { Terminal } from "../../support/programs/terminal.ts";
import { previousRelease, releasedPackage } from "../../support/released/released-build.ts";
import { assertAllAnswered, startRequestLoad } from "../../support/routes/request-load.ts";
import { until } from "../../support/until.ts";

const waitMs = 300_000;
/** The laptop claims to be a Mac, loads no native code, and has no /proc and only the programs in its `bin`. */
const asMac = `Object.defineProperty(process, "platform", { value: "darwin" });
process.dlopen = () => { throw new Error("native code"); };`;
const holdLock = `python3 -c 'import fcntl, os, time
lock = open("/var/lib/dpkg/lock-frontend", "w")
fcntl.lockf(lock, fcntl.LOCK_EX)
open("/run/locked", "w")
while os.path.exists("/run/locked"): time.sleep(0.1)' >/dev/null 2>&1 &
until [ -e /run/locked ]; do sleep 0.1; done`;
const firewall = (rule: string) =>
  `nft 'add table inet wall; add chain inet wall in { type filter hook input priority 0; }; add rule inet wall in ${rule}'`;

// Each case continues with what the one before has left. The swarm begins with the previous release.
describe("node add and node upgrade, from the npm package on a laptop without Linux's parts", function () {
  this.timeout(900_000);
  let network: TestNetwork;
  let laptop: TestHost;
  let daemons: TestDaemon[];
  let shells: HostShell[];
  let env: Record<string, string>;
  let old: string;

  const daemon = (number: number) => must(daemons[number - 1], `host ${number}`);
  const on = (number: number, script: string) => must(shells[number - 1], "a shell")(script);
  const home = (name: string) => join(laptop.stateDir, name);
  const urls = ["admin@10.77.0.1", "root@10.77.0.2", "admin@10.77.0.3", "root@10.77.0.4"].map(
    (host) => `ssh://${host}`,
  );
  const addWords = (hosts: readonly string[]) => [
    "node",
    "add",
    "--package",
    old,
    "--no-encrypted",
    "--apt-timeout",
    "3s",
    ...hosts,
  ];

  function commandOf(words: readonly string[]): string[] {
    const script = 'mount -t tmpfs tmpfs /proc; exec env -i "$@"';
    const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`);
    const enter = [`--net=/run/netns/${laptop.name}`, "unshare", "-m", "sh", "-ec", script, "-"];
    return [...enter, ...variables, home("package/bin/skep.cjs"), ...words];
  }

  /** Asserts the exit code, and resolves with all output. */
  async function run(wantedCode: number, ...words: string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await tryCommand("nsenter", commandOf(words), {
      timeoutMs: 600_000,
    });
    if (process.env["SKEP_TEST_TRANSCRIPT"]) process.stdout.write(stdout + stderr);
    assert.equal(exitCode, wantedCode, stdout + stderr);
    return stdout + stderr;
  }

  async function assertRefused(...wants: RegExp[]): Promise<void> {
    const output = await run(1, ...addWords(urls));
    for (const want of [...wants, /^No host was changed\.$/m]) assert.match(output, want);
    for (const shell of shells)
      assert.equal(
        await shell("ls -d /etc/skep /usr/lib/skep /var/cache/skep-install 2>&- || true"),
        "",
      );
  }

  before(async () => {
    old = await releasedPackage(previousRelease);
    network = await createHosts(4);
    daemons = network.hosts.map((host) => new TestDaemon(host));
    laptop = await network.addHost();
    makeSshHome(laptop.stateDir);
    shells = await Promise.all(daemons.map(({ host }) => startSshHost(host, laptop.stateDir)));
    const unpack = `tar -xzf "$(npm pack --silent --ignore-scripts ${projectRoot})"`;
    await runCommand("sh", ["-ec", unpack], { cwd: laptop.stateDir, timeoutMs: waitMs });
    symlinkSync(process.execPath, home("bin/node"));
    writeFileSync(home("mac.cjs"), asMac);
    const NODE_OPTIONS = `--require=${home("mac.cjs")}`;
    const HOME = laptop.stateDir;
    env = { ...(await cacheNode()), ...noOwnDaemon(HOME), HOME, PATH: home("bin"), NODE_OPTIONS };
  });

  after(() => network?.destroy());

  it("names a changed host key, a sudo that wants a password and a closed ssh port together", async () => {
    const known = readFileSync(home(".ssh/known_hosts"), "utf8");
    execFileSync("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", home("other")]);
    const other = `10.77.0.2 ${readFileSync(home("other.pub"))}`;
    writeFileSync(home(".ssh/known_hosts"), known.replace(/^10\.77\.0\.2 .*\n/m, other));
    await on(3, "echo 'admin ALL=(ALL) ALL' >/etc/sudoers.d/admin");
    await on(4, firewall("tcp dport 22 reject"));
    await assertRefused(
      /^10\.77\.0\.2: its host key has changed.*\n.*ssh-keygen -R '10\.77\.0\.2'/m,
      /^10\.77\.0\.3: sudo wants a password from admin\.\n.*NOPASSWD/m,
      /^10\.77\.0\.4: ssh cannot connect: .*refused\n.*port 22\/tcp/m,
    );
    writeFileSync(home(".ssh/known_hosts"), known);
    await on(3, "echo 'admin ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/admin");
    await on(4, "nft delete table inet wall");
  });

  it("refuses an unknown system, and two hosts with one name", async () => {
    await on(
      2,
      "mv /etc/os-release /etc/os-release.kept; printf 'ID=debian\\nVERSION_ID=10\\nPRETTY_NAME=Buster\\n' >/etc/os-release",
    );
    await on(4, "hostname h1");
    await assertRefused(
      /^10\.77\.0\.2: .*this host has Buster\.\n {2}Install/m,
      /^10\.77\.0\.4: it has the name h1.*\n.*hostnamectl/m,
    );
    await on(2, "mv /etc/os-release.kept /etc/os-release");
    await on(4, "hostname h4");
  });

  it("finds a closed port and a locked apt before it changes a host", async () => {
    await on(2, firewall("ip saddr 10.77.0.4 tcp dport 2377 reject with icmpx admin-prohibited"));
    await on(3, holdLock);
    await assertRefused(
      /^10\.77\.0\.3: waiting for apt/m,
      /^10\.77\.0\.3: apt is locked by process \d+ \(python3\)\.\n.*--apt-timeout/m,
      /^10\.77\.0\.4: it cannot reach the manager 10\.77\.0\.2 at 10\.77\.0\.2:2377\.\n {2}Open 2377\/tcp/m,
    );
    await on(2, "nft delete table inet wall");
    await on(3, "rm /run/locked");
  });

  it("names a connection that breaks while apt installs", async () => {
    const sessions = "ss -Htnp state established sport :22 | grep -o 'pid=[0-9]*' | cut -c 5-";
    const hook = "/etc/apt/apt.conf.d/cut";
    await on(
      2,
      `cat >${hook} <<'END'\nDPkg::Pre-Invoke { "rm ${hook}; kill $(${sessions})"; };\nEND`,
    );
    const output = await run(1, ...addWords(urls));
    assert.match(
      output,
      /^10\.77\.0\.2: the connection broke.*\n(.*\n)+The same command continues/m,
    );
    await until("the end of apt", waitMs, async () =>
      (await on(2, "dpkg-query -l skep || true")).includes("\nii "),
    );
  });

  it("refuses a host of another swarm", async () => {
    await skep(daemon(4), "swarm", "init");
    assert.match(
      await run(1, ...addWords(urls)),
      /^10\.77\.0\.4: it is a node of another swarm\.\n.*swarm leave/m,
    );
    await skep(daemon(4), "swarm", "leave", "--force");
  });

  it("stops at a port that refuses, and at a network that loses packets", async () => {
    await on(1, firewall("ip saddr 10.77.0.3 tcp dport 2377 reject with tcp reset"));
    assert.match(
      await run(1, ...addWords(urls)),
      /^10\.77\.0\.3: it cannot reach the manager 10\.77\.0\.1 [\s\S]*No host was changed/m,
    );
    await on(1, `nft delete table inet wall; ${firewall("udp dport 4789 drop")}`);
    const output = await run(1, ...addWords(urls));
    assert.doesNotMatch(output, /installing/);
    assert.match(output, /Checking the network[\s\S]*4789/);
    await on(1, "nft delete table inet wall");
  });

  it("finishes in a terminal, where it asks for sudo's password, and leaves a context", async () => {
    await on(3, "echo 'admin ALL=(ALL) ALL' >/etc/sudoers.d/admin");
    const words = commandOf(addWords(urls)).map((word) => `'${word}'`);
    const terminal = new Terminal(`nsenter ${words.join(" ")}`, process.env);
    try {
      await terminal.type("", /Password of admin for sudo on 10\.77\.0\.3: /, waitMs);
      await terminal.type(
        "open-sesame\r",
        /h3 is ready as a manager[\s\S]*No problems found/,
        waitMs,
      );
    } finally {
      terminal.close();
    }
    await on(3, "echo 'admin ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/admin");
    const nodes = await run(
      0,
      "node",
      "ls",
      "--format",
      "{{.Hostname}} {{.Status}} {{.ManagerStatus}}",
    );
    assert.match(nodes, /^(h[1-3] Ready (Leader|Reachable)\n){3}h4 Ready \n$/);
    assert.equal(await run(0, "context", "show"), "h1\n");
    assert.doesNotMatch(readFileSync(home("ssh.log"), "utf8"), /SWMTKN|open-sesame/);
  });

  it("warns of flags that would have to change present nodes", async () => {
    const flags = ["--managers=1", "--advertise-addr=192.0.2.0/24"];
    const output = await run(0, ...addWords(urls.slice(3)), ...flags);
    assert.match(output, /will have 3 managers, not 1/);
    assert.match(output, /is a node already, and keeps its address 10\.77\.0\.4/);
  });

  it("adds no host of another version than the swarm's", async () => {
    const spare = await network.addHost();
    await startSshHost(spare, laptop.stateDir);
    assert.match(
      await run(1, "node", "add", `ssh://root@${spare.ip}`),
      new RegExp(`The swarm has Skep ${previousRelease}.*\\n.*node upgrade`),
    );
  });

  it("upgrades under load, stops at a failure, goes on, and loses no request and no task", async () => {
    const first = daemon(1);
    const image = await buildTestImage(webImage("1"));
    for (const one of daemons) await one.api("POST", "/images/load?quiet=1", image, waitMs);
    // A busy machine may take longer for a restart than the default allows.
    await skep(first, "swarm", "update", "--dispatcher-heartbeat", "30s", "--autolock");
    await run(
      0,
      "service",
      "create",
      "-q",
      "--name=web",
      "--mode=global",
      "-p",
      "8080:80",
      "skep-web:1",
    );
    const targets = daemons.map(({ host }) => `http://${host.ip}:8080/`);
    for (const url of targets)
      await until(url, waitMs, () => httpGet(laptop, url).then(Boolean, () => false));
    const tasks = async () =>
      (await tasksOf(first, "web"))
        .map(({ ID, Status }) => `${ID} ${Status.State} ${Status.ContainerStatus?.PID}`)
        .sort((a, b) => a.localeCompare(b));
    const before = await tasks();
    const leader = (await nodesOf(first)).find(({ ManagerStatus }) => ManagerStatus?.Leader)
      ?.Description.Hostname;
    await on(4, `echo 'DPkg::Pre-Invoke { "false"; };' >/etc/apt/apt.conf.d/fail`);

    const load = startRequestLoad(`/run/netns/${laptop.name}`, targets.join(" "), 10, 800);
    const stopped = await run(1, "node", "upgrade");
    assert.equal(readdirSync(home(".skep/backups")).length, 2);
    await on(4, "rm /etc/apt/apt.conf.d/fail");
    const finished = await run(0, "node", "upgrade");
    assertAllAnswered(await load.stop());

    assert.equal(stopped.match(/\w+(?= is back with)/g)?.[2], leader);
    assert.match(
      stopped,
      new RegExp(`^h4 +worker +${previousRelease} +ready\\n\\nThe upgrade has stopped\\.$`, "m"),
    );
    // Before its error, the command may say that it has gone to another manager while its own restarted.
    assert.match(stopped, /^10\.77\.0\.4: apt has failed/m);
    assert.deepEqual(finished.match(/\w+ is back with .*/g), [`h4 is back with ${skepVersion}`]);
    assert.deepEqual(await tasks(), before);
    assert.equal(readdirSync(home(".skep/backups")).length, 0);
    assert.match(await run(0, "node", "upgrade"), /Nothing needs an upgrade/);
  });

  it("deploys a project with a file from that laptop", async () => {
    writeFileSync(home("note"), "text");
    const service = 'image: "skep-web:1", volumes: ["./note:/note:ro"], stop_signal: SIGKILL';
    writeFileSync(home("compose.yaml"), `services: { app: { ${service} } }`);
    assert.match(await run(0, "deploy", "-f", home("compose.yaml"), "-p", "notes"), /is serving/);
    assert.equal(await run(0, "service", "exec", "notes_app", "cat", "/note"), "text");
  });

  it("lets a host make the same package from the one that it has installed, without a download", async () => {
    const spare = must(network.hosts.at(-1), "the spare host");
    await on(2, `mkdir -p ${home("h2")}; ln -s ${home("bin/ssh")} ${home("h2/ssh")}`);
    const add = `HOME=${home("h2")} PATH=${home("h2")}:/usr/bin skep node add ssh://root@${spare.ip}`;
    assert.match(
      await on(2, add),
      /Making the package[\s\S]*h6 is ready as a worker[\s\S]*No problems found/,
    );
  });
});
