import assert from "node:assert/strict";
import { tryCommand } from "../../../src/base/command.ts";
import { ClusterError } from "../../../src/base/errors.ts";
import { diagnose, type HostState } from "../../../src/doctor/diagnose.ts";
import { readProgramInfo } from "../../../src/doctor/program-info.ts";

const nowMs = Date.UTC(2026, 0, 10);
const healthy: HostState = {
  kernelFaults: [],
  programs: [
    { name: "runc", version: "1.1.5" },
    { name: "conmon", version: "2.1.6" },
    { name: "nft", version: "1.0.6" },
  ],
  isForwarding: true,
  firewallProblems: [],
  heldPorts: [],
  shortages: [],
  nowMs,
  certificate: { fromMs: nowMs - 1000, toMs: nowMs + 1000 },
  lackingControllers: [],
  narrowPaths: [],
};

describe("a program whose version is asked for", () => {
  const timeout = new ClusterError("DEADLINE_EXCEEDED", "runc did not finish");
  const cases: [string, typeof tryCommand, string[]][] = [
    ["answers too late", () => Promise.reject(timeout), []],
    ["names none", async () => ({ exitCode: 0, stdout: "", stderr: "" }), []],
    [
      "does not exist",
      (_name, args) => tryCommand("/no/such/runc", args),
      ["the program runc is not installed"],
    ],
  ];
  for (const [name, run, want] of cases) {
    it(`is ${want.length > 0 ? "a" : "no"} problem if it ${name}`, async () => {
      const { problems } = diagnose({ ...healthy, programs: [await readProgramInfo("runc", run)] });
      assert.deepEqual(
        problems.map(({ problem }) => problem),
        want,
      );
    });
  }
});

describe("diagnose", () => {
  const cases: { name: string; given: Partial<HostState>; problem: RegExp; remedy: RegExp }[] = [
    {
      name: "an IPv6-only host whose containers lack their outbound addresses",
      given: { ipv6Only: { fault: "nft failed" } },
      problem: /IPv6-only.*: nft failed/,
      remedy: /journalctl/,
    },
    {
      name: "a missing kernel feature",
      given: { kernelFaults: [{ feature: "VXLAN", error: "Operation not supported" }] },
      problem: /^kernel: the kernel does not support VXLAN: Operation not supported$/,
      remedy: /linux-image/,
    },
    {
      name: "AppArmor without its parser",
      given: { apparmorFault: "apparmor_parser is not installed" },
      problem: /^apparmor: the default AppArmor profile cannot be loaded: apparmor_parser is not/,
      remedy: /^apt-get install apparmor/,
    },
    {
      name: "a missing program",
      given: { programs: [{ name: "conntrack", version: undefined }] },
      problem: /^programs: the program conntrack is not installed$/,
      remedy: /^apt-get install conntrack$/,
    },
    ...["rsync", "restic"].map((name) => ({
      name: `a missing ${name}`,
      given: { programs: [{ name, version: undefined }] },
      problem: new RegExp(`^programs: the program ${name} is not installed$`),
      remedy: new RegExp(`^apt-get install ${name}$`),
    })),
    {
      name: "a program that is too old",
      given: { programs: [{ name: "conmon", version: "2.0.25" }] },
      problem: /^programs: conmon 2\.0\.25 is older than 2\.1$/,
      remedy: /^apt-get install conmon$/,
    },
    {
      name: "disabled IP forwarding",
      given: { isForwarding: false },
      problem: /^forwarding: .*ip_forward is 0/,
      remedy: /^sysctl /,
    },
    {
      name: "a firewall that blocks Skep",
      given: {
        firewallProblems: [{ problem: "ufw refuses 2377/tcp", effect: "", remedy: "ufw allow 1" }],
      },
      problem: /^firewall: ufw refuses 2377\/tcp$/,
      remedy: /^ufw allow 1$/,
    },
    {
      name: "a port that another program uses",
      given: { heldPorts: ["4789/udp"] },
      problem: /^ports: port 4789\/udp is held/,
      remedy: /--data-path-port/,
    },
    {
      name: "little memory",
      given: { shortages: [{ resource: "memory", isUsedUp: false, message: "low on memory" }] },
      problem: /^memory: low on memory$/,
      remedy: /--limit-memory/,
    },
    {
      name: "a disk without free inodes, for which it does not blame the kernel",
      given: {
        shortages: [{ resource: "inodes", isUsedUp: true, message: "out of inodes" }],
        kernelFaults: [{ feature: "overlayfs", error: "ENOENT" }],
      },
      problem: /^disk: out of inodes$/,
      remedy: /prune/,
    },
    {
      name: "a clock that is behind the certificate",
      given: { nowMs: Date.UTC(2025, 0, 1) },
      problem: /^clock: by this host's clock \(2025-01-01 00:00\) .* from 2026-01-09 23:59/,
      remedy: /^timedatectl/,
    },
    {
      name: "a disabled memory controller",
      given: { lackingControllers: ["memory"] },
      problem: /^cgroups: .*"memory" is off$/,
      remedy: /cgroup_enable=memory/,
    },
    {
      name: "a route with a small MTU",
      given: { narrowPaths: [{ to: "10.0.0.2", link: "eth0", linkMtu: 1500, pathMtu: 1400 }] },
      problem: /^mtu: the route to 10\.0\.0\.2 carries packets of up to 1400 bytes/,
      remedy: /^ip link set eth0 mtu 1400$/,
    },
  ];
  for (const { name, given, problem, remedy } of cases) {
    it(`finds ${name}`, () => {
      const { problems } = diagnose({ ...healthy, ...given });
      assert.equal(problems.length, 1);
      const [found] = problems;
      assert.match(`${found?.check}: ${found?.problem}`, problem);
      assert.match(found?.remedy ?? "", remedy);
    });
  }
  it("only notes a missing optional program", () => {
    const programs = [{ name: "tini-static or catatonit", version: undefined }];
    const { problems, notes } = diagnose({ ...healthy, programs });
    assert.deepEqual(problems, []);
    assert.deepEqual(
      notes?.map(({ remedy }) => remedy),
      ["apt-get install catatonit"],
    );
  });
  it("finds no problem on a healthy host, and lists its checks", () => {
    const { checks, problems } = diagnose(healthy);
    assert.deepEqual(problems, []);
    assert.deepEqual(checks.slice(0, 4), ["kernel", "programs", "forwarding", "firewall"]);
    assert.deepEqual(diagnose({ ...healthy, certificate: undefined }).problems, []);
  });
});
