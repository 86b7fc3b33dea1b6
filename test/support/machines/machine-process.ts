import { type ChildProcess, spawn } from "node:child_process";
import { openSync } from "node:fs";
import { join } from "node:path";
import { JsonSocket } from "../cluster/json-socket.ts";
import { until } from "../until.ts";

/** The memory size in megabytes. Like all hardware settings, it must match the saved state. */
const memoryMegabytes = 1536;
const memoryTimeoutMs = 120_000;
/** An old processor, because the wide vectors and deep page tables of newer ones are slow to emulate. */
const processor = "qemu64,+ssse3,+sse4.1,+sse4.2,+popcnt";
/** Turns off hardening and self-tests, which only cost time here, and keeps the cheapest clock source. */
const fastKernel = "mitigations=off norandmaps init_on_alloc=0 cryptomgr.notests tsc=reliable";

/** The files that a machine starts from. */
export interface MachineImage {
  readonly kernel: string;
  readonly initrd: string;
  /** The system's disk, in qcow2. */
  readonly disk: string;
  /** The saved memory of a machine with the same hardware. The machine resumes from it instead of booting. */
  readonly memory?: string;
}

/** The settings that differ between virtual machines. */
export interface Hardware extends MachineImage {
  /** Sockets and logs are made here. */
  readonly folder: string;
  /** A disk of `payloadBytes` with the files that a test needs. */
  readonly payload: string;
  /** The sockets of the switches that the network cards are plugged into, at most `networkCards`. */
  readonly cables: readonly string[];
}

export const laptopLink = "laptop";
export const networkCards = 2;
export const payloadBytes = 2 * 1024 ** 3;

/** Starts a virtual machine. It ends with the process that started it, unless it is `detached`. */
export function startMachine(hardware: Hardware, detached = false): ChildProcess {
  return startQemu(hardware.folder, argumentsFor(hardware), detached);
}

/** The arguments of a machine's QEMU. Changing them invalidates saved memory. */
export function argumentsFor(hardware: Hardware): string[] {
  const { folder, kernel, initrd, disk, payload, cables, memory } = hardware;
  const disks = "if=virtio,cache=unsafe";
  const cards = Array.from({ length: networkCards }, (_, at) => [
    "-netdev",
    cables[at] === undefined
      ? `hubport,id=n${at},hubid=${at}`
      : `stream,id=n${at},server=off,addr.type=unix,addr.path=${cables[at]}`,
    "-device",
    `virtio-net-pci,netdev=n${at},mac=52:54:00:00:00:0${at},romfile=`,
  ]);
  return [
    ...["-machine", "q35", "-accel", "tcg,thread=single,tb-size=1024", "-cpu", processor],
    // With a thread for each of two processors, QEMU can run stale code while the kernel patches itself, which panics.
    ...["-smp", "1", "-m", String(memoryMegabytes), "-nodefaults", "-display", "none"],
    ...["-kernel", kernel, "-initrd", initrd],
    ...["-append", `root=/dev/vda rw console=ttyS0 net.ifnames=0 quiet ${fastKernel}`],
    ...["-drive", `file=${disk},format=qcow2,${disks}`],
    ...["-drive", `file=${payload},format=raw,readonly=on,${disks}`],
    ...cards.flat(),
    ...["-device", "virtio-rng-pci", "-device", "virtio-serial"],
    ...["-chardev", `socket,id=agent,path=${join(folder, "agent")},server=on,wait=off`],
    ...["-device", "virtserialport,chardev=agent,name=org.qemu.guest_agent.0"],
    ...["-chardev", consoleOf(folder), "-serial", "chardev:console"],
    ...["-qmp", `unix:${join(folder, "monitor")},server=on,wait=off`],
    ...(memory === undefined ? [] : ["-incoming", `exec:cat ${memory}`]),
  ];
}

/**
 * Starts a network switch: a QEMU without a machine. Its ports are the sockets "FOLDER/NAME-0" and so on, and the
 * interface `laptopLink` in a network namespace of its own, which sees all frames. "FOLDER/NAME.pid" has its process id.
 */
export function startSwitch(
  folder: string,
  name: string,
  plugs: number,
  detached: boolean,
): ChildProcess {
  const ports = Array.from({ length: plugs }, (_, at) => [
    ...[
      "-netdev",
      `stream,id=s${at},server=on,addr.type=unix,addr.path=${plugOf(folder, name, at)}`,
    ],
    ...["-netdev", `hubport,id=p${at},hubid=0,netdev=s${at}`],
  ]);
  const args = [
    ...["-machine", "none", "-nodefaults", "-display", "none", ...ports.flat()],
    ...["-netdev", `tap,id=tap,ifname=${laptopLink},script=no,downscript=no`],
    ...["-netdev", "hubport,id=laptop,hubid=0,netdev=tap", "-pidfile", join(folder, `${name}.pid`)],
  ];
  return startQemu(folder, args, detached, ["unshare", "--net"]);
}

/** The socket of a switch port. */
export function plugOf(folder: string, name: string, at: number): string {
  return join(folder, `${name}-${at}`);
}

/**
 * Connects to the QEMU monitor of a new machine, and resumes the machine if it was saved. The monitor accepts hardware
 * commands and reports events.
 */
export async function openMonitor(folder: string): Promise<JsonSocket> {
  const monitor = await JsonSocket.connect(join(folder, "monitor"));
  await monitor.call("qmp_capabilities");
  await until("the machine's memory to be read", memoryTimeoutMs, async () => {
    const { status } = (await monitor.call("query-status")) as { status: string };
    return status !== "inmigrate";
  });
  await monitor.call("cont");
  return monitor;
}

/** Stops a machine, writes its memory and the state of its hardware to a file, and ends it. */
export async function saveMemory(monitor: JsonSocket, file: string): Promise<void> {
  await monitor.call("stop");
  await monitor.call("migrate-set-parameters", { "max-bandwidth": 10 ** 11 });
  await monitor.call("migrate", { uri: `exec:cat >${file}` });
  await until("the machine's memory to be written", memoryTimeoutMs, async () => {
    const { status } = (await monitor.call("query-migrate")) as { status: string };
    if (status === "failed") throw new Error("the machine's memory could not be written");
    return status === "completed";
  });
  // QEMU may exit before it answers.
  await monitor.call("quit", {}, 1000).catch(() => {});
}

function consoleOf(folder: string): string {
  const path = join(folder, "console");
  return `socket,id=console,path=${path},server=on,wait=off,logfile=${path}.log`;
}

function startQemu(
  folder: string,
  args: readonly string[],
  detached: boolean,
  prefix: readonly string[] = [],
): ChildProcess {
  const log = openSync(join(folder, "qemu.log"), "a");
  const program = [...prefix, "qemu-system-x86_64", ...args];
  const child = detached
    ? spawn("setsid", program, { detached, stdio: ["ignore", log, log] })
    : spawn("setpriv", ["--pdeathsig", "KILL", ...program], { stdio: ["ignore", log, log] });
  if (detached) child.unref();
  return child;
}
