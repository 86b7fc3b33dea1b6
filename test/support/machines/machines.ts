import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { runCommand } from "../../../src/base/command.ts";
import { until } from "../until.ts";
import { Machine } from "./machine.ts";
import {
  laptopLink,
  type MachineImage,
  plugOf,
  startMachine,
  startSwitch,
} from "./machine-process.ts";
import { overlayDisk } from "./saved-machine.ts";

// Runs stock Debian machines under QEMU, connected by two isolated networks. All files of a run are in one folder that
// is named after its process id, so the next run can clean up after a run that was killed.

const runRoot = "/tmp";
const runFolder = /^skm(\d+)$/;
const switches = ["a", "b"];
const laptopAddress = "10.0.0.200/16";

export interface MachineNetwork {
  readonly machines: readonly Machine[];
  /** The network namespace of a laptop, which is on the network of the machines' first cards. */
  readonly laptopNamespace: string;
  /** A folder for the laptop's files. */
  readonly laptopHome: string;
  /** Stops the machines and removes their files. With KEEP=1 it keeps them and prints how to log in. */
  destroy(): Promise<void>;
}

/** Starts a machine from each image. Each one mounts the disk `payload` at /media/payload. */
export async function createMachines(
  images: readonly MachineImage[],
  payload: string,
): Promise<MachineNetwork> {
  removeLeftovers();
  const keep = (process.env["KEEP"] ?? "") !== "";
  const folder = join(runRoot, `skm${process.pid}`);
  mkdirSync(folder);
  const machines: Machine[] = [];
  const destroy = async (): Promise<void> => {
    if (keep) await Promise.all(machines.map((machine) => machine.offerLogin()));
    for (const machine of machines) machine.disconnect();
    if (keep) tellLogins(folder, images.length);
    else removeRun(folder);
  };
  try {
    for (const name of switches) startSwitch(folder, name, images.length, keep);
    const starting = images.map(async (image, at) => {
      const own = join(folder, String(at + 1));
      mkdirSync(own);
      const cables = switches.map((name) => plugOf(folder, name, at));
      for (const cable of cables) await until(cable, 30_000, () => existsSync(cable));
      const disk = join(own, "disk.qcow2");
      await overlayDisk(image.disk, disk);
      startMachine({ ...image, folder: own, disk, payload, cables }, keep);
      return await Machine.start(at + 1, own);
    });
    machines.push(...(await Promise.all(starting)));
    const laptopNamespace = `/proc/${readFileSync(join(folder, "a.pid"), "utf8").trim()}/ns/net`;
    const connect = `link set ${laptopLink} addrgenmode none\naddress add ${laptopAddress} dev ${laptopLink}\nlink set ${laptopLink} up\n`;
    await runCommand("nsenter", [`--net=${laptopNamespace}`, "ip", "-batch", "-"], {
      input: connect,
    });
    return { machines, laptopNamespace, laptopHome: join(folder, "laptop"), destroy };
  } catch (error) {
    await destroy();
    throw error;
  }
}

function tellLogins(folder: string, count: number): void {
  const program = fileURLToPath(new URL("machine-console.js", import.meta.url));
  const logins = Array.from(
    { length: count },
    (_, at) => `  node ${program} ${join(folder, String(at + 1), "console")}\n`,
  );
  process.stdout.write(
    `The machines stay up until the next run of this suite. To log in as root:\n${logins.join("")}`,
  );
}

function removeLeftovers(): void {
  for (const entry of readdirSync(runRoot)) {
    const maker = runFolder.exec(entry)?.[1];
    if (maker !== undefined && !existsSync(`/proc/${maker}`)) removeRun(join(runRoot, entry));
  }
}

/** Ends every process that names the folder in its arguments, as each QEMU of the run does, and removes it. */
function removeRun(folder: string): void {
  for (const pid of readdirSync("/proc").filter((entry) => /^\d+$/.test(entry))) {
    const [program, ...args] = commandLine(pid);
    if (program !== "qemu-system-x86_64" || !args.some((arg) => arg.includes(`${folder}/`)))
      continue;
    process.kill(Number(pid), "SIGKILL");
  }
  rmSync(folder, { recursive: true, force: true });
}

function commandLine(pid: string): string[] {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, "utf8").split("\0");
  } catch {
    return []; // it has just ended
  }
}
