import assert from "node:assert/strict";
import { readFile, stat, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { runCommand } from "../../../src/base/command.ts";
import { skepVersion } from "../../../src/base/version.ts";
import { binaries } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestHost, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { buildTestImage } from "../../support/images/test-image.ts";
import { webImage } from "../../support/images/web-image.ts";
import { npmEnvironment } from "../../support/programs/npm-environment.ts";

const root = dirname(dirname(binaries.skep));
const megabyte = 1_000_000;

describe("the Debian package", function () {
  this.timeout(300_000);
  let network: TestNetwork;
  let host: TestHost;
  let file: string;
  let unpacked: string;
  let scripts: string;

  before(async () => {
    network = await createHosts(1);
    const [first] = network.hosts;
    assert.ok(first);
    host = first;
    unpacked = join(host.stateDir, "package");
    scripts = join(host.stateDir, "scripts");
    const made = await runCommand("node", [join(root, "scripts/make-package.mjs")], {
      env: npmEnvironment(),
      timeoutMs: 250_000,
    });
    file = made.stdout.trim();
    await runCommand("dpkg-deb", ["-x", file, unpacked]);
    await runCommand("dpkg-deb", ["-e", file, scripts]);
  });

  after(async () => {
    await network?.destroy();
  });

  it("is small, has the version of package.json, and lists its dependencies", async () => {
    assert.ok((await stat(file)).size < 50 * megabyte);
    const { stdout } = await runCommand("dpkg-deb", ["-f", file]);
    assert.match(stdout, new RegExp(`^Version: ${skepVersion.replaceAll(".", "\\.")}$`, "m"));
    for (const name of [
      "runc",
      "conmon",
      "libatomic1",
      "nftables",
      "iproute2",
      "util-linux",
      "conntrack",
      "wireguard-tools",
    ]) {
      assert.match(stdout, new RegExp(`^Depends:.*\\b${name}\\b`, "m"));
    }
    assert.match(stdout, /^Recommends:.*\brestic\b.*\brsync\b/m);
  });

  it("keeps needrestart away from skepd, by its only file in /etc, which is a conffile", async () => {
    const found = await runCommand("find", ["etc", "-type", "f", "-printf", "/%p\\n"], {
      cwd: unpacked,
    });
    assert.equal(await readFile(join(scripts, "conffiles"), "utf8"), found.stdout);
    const ignored =
      "do shift; for $rc (@ARGV) { print $rc if grep { $rc =~ $_ } @{$nrconf{blacklist_rc}} }";
    const settings = join(unpacked, "etc/needrestart/conf.d/skep.conf");
    const { stdout } = await runCommand("perl", [
      "-e",
      ignored,
      settings,
      "skepd.service",
      "ssh.service",
    ]);
    assert.equal(stdout, "skepd.service");
  });

  it("has Node 26, on which the CLI runs without a warning", async () => {
    const node = join(unpacked, "usr/lib/skep/node");
    assert.match((await runCommand(node, ["--version"])).stdout, /^v26\./);
    const cli = await runCommand(node, [join(unpacked, "usr/lib/skep/bin/skep.cjs"), "--help"]);
    assert.match(cli.stdout, /Manage services/);
    assert.equal(cli.stderr, "");
  });

  it("can be installed beside Docker's containerd.io, which conflicts with runc", async () => {
    const depends = (await runCommand("dpkg-deb", ["-f", file, "Depends"])).stdout.split(",");
    const installed = (name: string, more = "") =>
      `Package: ${name}\nStatus: install ok installed\nVersion: 99\nArchitecture: all\n${more}\n`;
    const others = depends
      .flatMap((text) => /[\w+.-]+/.exec(text) ?? [])
      .filter((name) => name !== "runc");
    const status = join(host.stateDir, "status");
    const containerd = installed("containerd.io", "Provides: runc\nConflicts: runc\n");
    await writeFile(status, containerd + others.map((name) => installed(name)).join(""));
    const options = [`State::status=${status}`, "Etc::sourcelist=", "Etc::sourceparts=", "Cache="];
    const simulate = ["-s", ...options.flatMap((option) => ["-o", `Dir::${option}`])];
    const { stdout } = await runCommand("apt-get", [...simulate, "install", file], {
      timeoutMs: 60_000,
    });
    assert.deepEqual(stdout.match(/^(Inst|Remv) \S+/gm), ["Inst skep"]);
  });

  it("can be made for the other architecture, with that one's Node and native code", async () => {
    const [other, cpu, machine] =
      process.arch === "x64" ? ["arm64", "arm64", 183] : ["amd64", "x64", 62];
    const options = { env: npmEnvironment(), timeoutMs: 250_000 };
    const made = await runCommand("node", [join(root, "scripts/make-package.mjs"), other], options);
    const folder = join(host.stateDir, other);
    await runCommand("dpkg-deb", ["-R", made.stdout.trim(), folder], options);
    assert.match(
      await readFile(join(folder, "DEBIAN/control"), "utf8"),
      new RegExp(`^Architecture: ${other}$`, "m"),
    );
    const native = ["koffi", "classic-level"].map((name) => `dist/skep/native/${name}-${cpu}.node`);
    for (const path of ["node", ...native]) {
      const elf = await readFile(join(folder, "usr/lib/skep", path));
      assert.equal(elf.readUInt16LE(18), machine, path);
    }
  });

  it("has manual pages with every command and flag", async () => {
    const page = async (name: string): Promise<string> =>
      (
        await runCommand("man", ["-P", "cat", "-l", join(unpacked, "usr/share/man", name)], {
          env: { ...process.env, MANWIDTH: "200", LC_ALL: "C.UTF-8" },
        })
      ).stdout;
    assert.match(await page("man1/skep.1.gz"), /skep-service\(1\)\s+Manage services/);
    assert.match(await page("man1/skep-service.1.gz"), /--update-parallelism <n>/);
    assert.match(await page("man8/skepd.8.gz"), /--metrics-addr <value>/);
  });

  it("has the notices of LevelDB and Snappy, and lists its parts", async () => {
    const read = (name: string) => readFile(join(unpacked, "usr/share/doc/skep", name), "utf8");
    assert.match(await read("licences/skepd.cjs"), /The LevelDB Authors.*=== snappy [^=]*Google/s);
    const list = await read("skep.cdx.json");
    assert.equal(JSON.parse(list).bomFormat, "CycloneDX");
    for (const name of ["node", "leveldb", "snappy", "koffi", "commander", "preact"])
      assert.match(list, new RegExp(`"pkg:.*/${name}@\\d`));
  });

  it("has the console's page, and the licences of its libraries", async () => {
    await stat(join(unpacked, "usr/lib/skep/dist/skep/console/index.html"));
    const licences = await readFile(join(unpacked, "usr/share/doc/skep/licences/console"), "utf8");
    for (const name of ["preact", "uplot", "@xterm/xterm", "instrument-sans"]) {
      assert.ok(licences.includes(name), name);
    }
  });

  it("has completion files where Debian's shells look for them", async () => {
    for (const [path, want] of [
      ["bash-completion/completions/skep", /complete -F \w+ skep/],
      ["zsh/vendor-completions/_skep", /^#compdef skep/],
      ["fish/vendor_completions.d/skep.fish", /complete -c skep/],
    ] as const) {
      assert.match(await readFile(join(unpacked, "usr/share", path), "utf8"), want);
    }
  });

  it("keeps containers during upgrades and removal, and only the data of volumes when purged", async () => {
    const image = join(host.stateDir, "web.tar");
    await writeFile(image, await buildTestImage(webImage("1")));
    const work = join(host.stateDir, "work");
    const script = join(root, "test/testdata/package/machine.sh");
    const { stdout: told } = await runCommand(
      "nsenter",
      [
        ...[`--net=/run/netns/${host.name}`, "unshare", "-m", "sh", script],
        ...[unpacked, scripts, work, host.cgroup, image, host.ip],
      ],
      { timeoutMs: 250_000 },
    );
    const [, upgrade = "", removal = "", purge = "", kept = "", left = ""] =
      told.split(/^== .*\n/m);
    assert.match(upgrade, /^before: (\d+ \d+ ); now: \1$/m);
    assert.match(removal, /Containers go on.*\/var\/lib\/skep[\s\S]*their processes run/);
    assert.match(
      purge,
      /ending the containers[\s\S]*removed from \/var\/lib\/skep.*\n.*hold data.*\n {2}data\n.*rm -r [\s\S]*skep node rm/,
    );
    assert.match(purge, /daemon\.json is yours and stays/);
    // A new installation finds the volume.
    assert.equal(kept, "/var/lib/skep:\nvolumes\n\n/var/lib/skep/volumes:\ndata\ndata\nrows\n");
    // The other firewall is unchanged.
    assert.match(
      left,
      /^table ip filter \{\s+chain FORWARD \{\s+type filter hook forward[^}]*policy drop;\s+\}\s+\}\s*$/,
    );
  });
});
