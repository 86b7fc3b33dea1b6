import { type ChildProcess, type SpawnOptions, spawn } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import type { Socket } from "node:net";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { runCommand, tryCommand } from "../../../src/base/command.ts";
import { unmount } from "../../../src/base/kernel/linux.ts";
import { until } from "../until.ts";

// A test host is a network namespace with a link to a switch (a bridge in its own namespace), a state folder and a
// cgroup. All names contain the process id of the test run, so that another process can remove what a killed one has left.

const prefix = "skt";
const stateRoot = "/tmp";
const cgroupRoot = "/sys/fs/cgroup";
const subnet = "10.77.0";
const ipv6Subnet = "fd77:";

/** A host of the test network. */
export interface TestHost {
  /** The name of its namespace, link and cgroup, such as "skt1234-h1". */
  readonly name: string;
  /** Its IPv4 address in the test network. */
  readonly ip: string;
  /** Its IPv6 address, or "" for hosts without one. */
  readonly ipv6: string;
  /** The host's folder. Its path is short, because Linux limits the paths of sockets. */
  readonly stateDir: string;
  /** The cgroup for the daemon's containers, such as "/skt1234-h1". */
  readonly cgroup: string;
  /** Starts a program in the host's network namespace. */
  spawn(file: string, args: readonly string[], options?: SpawnOptions): ChildProcess;
  /** Runs a program there and resolves with its output. Rejects if it fails. */
  exec(args: readonly string[], input?: string): Promise<string>;
  /** Disconnects the host from all others, or from the given ones, in both directions. */
  partition(others?: readonly TestHost[]): Promise<void>;
  heal(): Promise<void>;
  /**
   * Disconnects the host and kills all its processes, like a power failure. Its kernel objects stay until `destroy`.
   */
  die(): Promise<void>;
  /**
   * Kills what still runs, and connects the host again as after a boot: it has a new network namespace, and no cgroups,
   * mounts or exec root. Disks on loop devices stay mounted, and writes that were not synced are kept.
   */
  boot(): Promise<void>;
}

/** Test hosts and the switch between them. */
export interface TestNetwork {
  readonly hosts: readonly TestHost[];
  /** Connects one more host. */
  addHost(): Promise<TestHost>;
  /** Ends all processes of the hosts and removes everything, even if a step fails. */
  destroy(): Promise<void>;
}

export interface HostOptions {
  /** Whether each host also gets an IPv6 address. */
  readonly ipv6?: boolean;
}

let hasCleaner = false;

/** Creates `count` connected hosts. Call `destroy` at the end. They are also removed if this process fails or is killed. */
export async function createHosts(
  count: number,
  { ipv6 = false }: HostOptions = {},
): Promise<TestNetwork> {
  await removeLeftovers();
  if (!hasCleaner) startCleaner();
  const base = `${prefix}${process.pid}`;
  const suffix = nextSuffix(base);
  const switchName = `${base}${suffix}-sw`;
  const hosts: TestHost[] = [];
  let number = 0;
  const addHost = async (): Promise<TestHost> => {
    number += 1;
    const name = `${base}${suffix}-h${number}`;
    const host = await makeHost(name, switchName, number, ipv6 ? `${ipv6Subnet}:${number}` : "");
    hosts.push(host);
    return host;
  };
  const network: TestNetwork = { hosts, addHost, destroy: () => destroyAll(`${base}${suffix}-`) };
  try {
    await makeSwitch(switchName);
    while (hosts.length < count) await addHost();
  } catch (error) {
    await network.destroy();
    throw error;
  }
  return network;
}

/** Removes the hosts of ended test runs, and those of the process `endedPid`. */
export async function removeLeftovers(endedPid?: string): Promise<void> {
  const names = [...listFolder("/run/netns"), ...listFolder(stateRoot)];
  const dead = new Set<string>();
  for (const name of names) {
    const match = new RegExp(`^(${prefix}(\\d+)[a-z]*-)`).exec(name);
    if (match?.[1] === undefined) continue;
    if (match[2] === endedPid || !existsSync(`/proc/${match[2]}`)) dead.add(match[1]);
  }
  for (const start of dead) await destroyAll(start);
}

/** The working directory of the host's HAProxy, which exists only while it has one. */
export function proxyFolderOf({ stateDir }: Pick<TestHost, "stateDir">): string {
  return join("/run/skep-proxy", readText(join(stateDir, "x/instance")).trim() || "none");
}

// Its input ends with this process, even after SIGKILL. A session of its own keeps it from the signals of this one.
function startCleaner(): void {
  hasCleaner = true;
  const program = fileURLToPath(new URL("remove-hosts-main.js", import.meta.url));
  const args = ["-c", 'read -r _; exec "$@"', "sh", process.execPath, program, `${process.pid}`];
  const child = spawn("sh", args, { detached: true, stdio: ["pipe", "ignore", "ignore"] });
  child.unref();
  (child.stdin as Socket).unref();
  // A program that succeeds may leave its hosts on purpose, as the demo can.
  process.on("exit", (code) => code === 0 && child.kill());
}

function nextSuffix(base: string): string {
  const taken = listFolder("/run/netns");
  for (let letter = 0; letter < 26; letter += 1) {
    const suffix = String.fromCharCode(97 + letter);
    if (!taken.some((name) => name.startsWith(`${base}${suffix}-`))) return suffix;
  }
  throw new Error("too many test networks at once in one process");
}

async function makeSwitch(name: string): Promise<void> {
  await runCommand("ip", ["netns", "add", name]);
  const inside = ["-n", name];
  await runCommand("ip", [...inside, "link", "add", "br0", "type", "bridge"]);
  await runCommand("ip", [...inside, "link", "set", "br0", "up"]);
  // Bridged frames must not pass this namespace's firewall.
  await runCommand("nsenter", [
    `--net=/run/netns/${name}`,
    "sh",
    "-c",
    "for f in /proc/sys/net/bridge/bridge-nf-call-*; do [ -e $f ] && echo 0 > $f; done; true",
  ]);
}

async function makeHost(
  name: string,
  switchName: string,
  number: number,
  ipv6: string,
): Promise<TestHost> {
  const ip = `${subnet}.${number}`;
  const port = `p${number}`;
  const connect = async (mac: readonly string[] = []): Promise<void> => {
    await runCommand("ip", ["netns", "add", name]);
    const link = `link add ${port} netns ${switchName} type veth peer name eth0 netns ${name}`;
    await runCommand("ip", [...link.split(" "), ...mac]);
    await runCommand("ip", ["-n", switchName, "link", "set", port, "master", "br0", "up"]);
    await runCommand("ip", ["-n", name, "addr", "add", `${ip}/24`, "dev", "eth0"]);
    if (ipv6 !== "") {
      const address = `${ipv6}/64 dev eth0 nodad`;
      await runCommand("ip", ["-n", name, "addr", "add", ...address.split(" ")]);
    }
    await runCommand("ip", ["-n", name, "link", "set", "eth0", "up"]);
    await runCommand("ip", ["-n", name, "link", "set", "lo", "up"]);
  };
  const renewNamespace = async (): Promise<void> => {
    const { stdout } = await runCommand("ip", ["-n", name, "-j", "link", "show", "eth0"]);
    const [{ address }] = JSON.parse(stdout) as [{ address: string }];
    await runCommand("ip", ["-n", switchName, "link", "del", port]);
    await runCommand("ip", ["netns", "del", name]);
    await connect(["address", address]);
  };
  await connect();
  const stateDir = join(stateRoot, name);
  mkdirSync(stateDir, { recursive: true });
  return testHost({ name, ip, ipv6, stateDir }, renewNamespace);
}

function testHost(
  { name, ip, ipv6, stateDir }: Pick<TestHost, "name" | "ip" | "ipv6" | "stateDir">,
  renewNamespace: () => Promise<void>,
): TestHost {
  const enter = `--net=/run/netns/${name}`;
  const exec = async (args: readonly string[], input?: string): Promise<string> => {
    // A program may be a whole deploy with its builds, on a busy machine.
    const options = { timeoutMs: 240_000, ...(input !== undefined && { input }) };
    return (await runCommand("nsenter", [enter, ...args], options)).stdout;
  };
  return {
    name,
    ip,
    ipv6,
    stateDir,
    cgroup: `/${name}`,
    spawn: (file, args, options = {}) => spawn("nsenter", [enter, file, ...args], options),
    exec,
    async partition(others) {
      const peers = others?.map((host) => host.ip) ?? [];
      const match = (side: string): string =>
        peers.length === 0 ? 'meta iifname "eth0"' : `ip ${side} { ${peers.join(", ")} }`;
      const outgoing = peers.length === 0 ? 'meta oifname "eth0"' : match("daddr");
      await exec(
        ["nft", "-f", "-"],
        `table inet cut\ndelete table inet cut\ntable inet cut {
          chain in { type filter hook prerouting priority -500; ${match("saddr")} drop; }
          chain out { type filter hook output priority -500; ${outgoing} drop; }
          chain post { type filter hook postrouting priority 500; ${outgoing} drop; }
        }`,
      );
    },
    async heal() {
      await exec(["nft", "-f", "-"], "table inet cut\ndelete table inet cut\n");
    },
    async die() {
      await this.partition();
      for (let round = 0; round < 5; round += 1) {
        if ((await killNamespace(name)) + killCgroup(name) === 0) break;
        await new Promise((resolve) => setTimeout(resolve, 50));
      }
    },
    async boot() {
      await this.partition();
      const isOff = async () => (await killNamespace(name)) + killCgroup(name) === 0;
      await until(`the end of all processes of ${name}`, 30_000, isOff);
      releaseFolder(stateDir, (source) => source.startsWith("/dev/loop"));
      rmSync(join(stateDir, "x"), { recursive: true, force: true });
      for (const file of ["pid", "s.sock"]) rmSync(join(stateDir, file), { force: true });
      removeCgroup(name);
      await renewNamespace();
    },
  };
}

async function destroyAll(start: string): Promise<void> {
  const names = listFolder("/run/netns").filter((name) => name.startsWith(start));
  const folders = listFolder(stateRoot).filter((name) => name.startsWith(start));
  for (let round = 0; round < 3; round += 1) {
    let killed = 0;
    for (const name of names) killed += await killNamespace(name);
    for (const name of new Set([...names, ...folders])) killed += killCgroup(name);
    if (killed === 0) break;
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  for (const name of folders) removeFolder(join(stateRoot, name));
  for (const name of new Set([...names, ...folders])) removeCgroup(name);
  for (const name of names) await tryCommand("ip", ["netns", "del", name]);
}

// Checks all threads of a process, because a daemon's main thread may be in a container's namespace at the moment.
async function killNamespace(name: string): Promise<number> {
  const inode = inodeOf(join("/run/netns", name));
  if (inode === undefined) return 0;
  const isIn = (pid: string): boolean =>
    listFolder(`/proc/${pid}/task`).some(
      (thread) => inodeOf(`/proc/${pid}/task/${thread}/ns/net`) === inode,
    );
  // A host's proxy runs in the namespace of its ingress network, and in no cgroup of the host.
  const proxyFolder = proxyFolderOf({ stateDir: join(stateRoot, name) });
  const isProxy = (pid: string): boolean =>
    existsSync(proxyFolder) && linkOf(`/proc/${pid}/cwd`) === proxyFolder;
  const pids = listFolder("/proc").filter((entry) => /^\d+$/.test(entry));
  return killAll(pids.filter((pid) => isIn(pid) || isProxy(pid)));
}

function killAll(pids: readonly string[]): number {
  let killed = 0;
  for (const pid of pids) {
    if (pid === "" || Number(pid) === process.pid) continue;
    try {
      process.kill(Number(pid), "SIGKILL");
      killed += 1;
    } catch {
      // The process has ended by itself.
    }
  }
  return killed;
}

function cgroupFolders(name: string): string[] {
  return [cgroupRoot, ...listFolder(cgroupRoot).map((entry) => join(cgroupRoot, entry))]
    .map((folder) => join(folder, name))
    .filter((folder) => existsSync(folder))
    .flatMap(subfolders);
}

// A container's cgroup may be removed meanwhile.
function subfolders(folder: string): string[] {
  const children = listFolder(folder);
  const folders = children
    .map((name) => join(folder, name))
    .filter((path) => statSync(path, { throwIfNoEntry: false })?.isDirectory() === true);
  return [...folders.flatMap(subfolders), folder];
}

function killCgroup(name: string): number {
  let killed = 0;
  for (const folder of cgroupFolders(name)) {
    killed += killAll(readText(join(folder, "cgroup.procs")).split("\n"));
    // With cgroup v1, a frozen process does not die until it is thawed.
    const freezer = join(folder, "freezer.state");
    if (readText(freezer).startsWith("F")) writeFileSync(freezer, "THAWED");
  }
  return killed;
}

function removeCgroup(name: string): void {
  for (const folder of cgroupFolders(name)) {
    try {
      rmdirSync(folder);
    } catch {
      // A process in it is still ending. The next run removes the cgroup.
    }
  }
}

function removeFolder(folder: string): void {
  releaseFolder(folder, () => false);
  rmSync(folder, { recursive: true, force: true });
}

/** Removes what a host's killed programs have left outside of its folder, and the mounts in it. */
function releaseFolder(folder: string, staysMounted: (source: string) => boolean): void {
  // A wireguard-go that was killed has left its control socket.
  const instance = readText(join(folder, "x/instance")).trim();
  if (instance !== "") rmSync(`/var/run/wireguard/sk${instance}wg.sock`, { force: true });
  rmSync(proxyFolderOf({ stateDir: folder }), { recursive: true, force: true });
  const mounts = readText("/proc/self/mountinfo")
    .split("\n")
    .filter((line) => !staysMounted(line.split(" - ")[1]?.split(" ")[1] ?? ""))
    .map((line) => line.split(" ")[4] ?? "")
    .filter((path) => path.startsWith(`${folder}/`))
    .sort()
    .reverse();
  for (const path of mounts) unmount(path);
}

function inodeOf(path: string): number | undefined {
  try {
    return statSync(path).ino;
  } catch {
    return undefined; // The process has ended.
  }
}

function linkOf(path: string): string {
  try {
    return readlinkSync(path);
  } catch {
    return ""; // The process has ended.
  }
}

function listFolder(folder: string): string[] {
  try {
    return readdirSync(folder);
  } catch {
    return [];
  }
}

export function readText(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
