import { rmSync, truncateSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { runCommand } from "../../../src/base/command.ts";
import { cachedFolder, idOfCached } from "../programs/cache-folder.ts";
import { MachineAgent } from "./machine-agent.ts";
import {
  argumentsFor,
  type MachineImage,
  openMonitor,
  payloadBytes,
  saveMemory,
  startMachine,
} from "./machine-process.ts";

const bootTimeoutMs = 900_000;

/** How a machine got into the state that is saved, besides the image that it started from. */
export interface Preparation {
  /** Names the state in the cache. */
  readonly kind: string;
  /** What the state depends on. */
  readonly inputs: readonly string[];
  prepare(machine: MachineAgent): Promise<void>;
}

/**
 * The image of a machine that was started from `from` and then prepared: a disk on top of the former one, and its
 * memory. It is made once and kept in the cache. Any number of machines can go on from there, each with a disk of its
 * own on top.
 */
export async function savedMachine(
  from: MachineImage,
  { kind, inputs, prepare }: Preparation,
): Promise<MachineImage> {
  const { stdout: version } = await runCommand("qemu-system-x86_64", ["--version"]);
  const hardware = argumentsFor({ ...from, folder: "", payload: "", cables: [] });
  // The disk and the memory that are saved fit this very image only.
  const all = [version, idOfCached(dirname(from.disk)), ...hardware, ...inputs];
  const folder = await cachedFolder(kind, all, async (draft) => {
    const disk = join(draft, "disk.qcow2");
    await overlayDisk(from.disk, disk);
    const empty = join(draft, "payload");
    writeFileSync(empty, "");
    truncateSync(empty, payloadBytes);
    const hardware = { ...from, folder: draft, disk, payload: empty, cables: [] };
    const machine = startMachine(hardware);
    const ended = new Promise((resolve) => machine.once("exit", resolve));
    const agent = new MachineAgent(join(draft, "agent"));
    try {
      const monitor = await openMonitor(draft);
      await agent.ready(bootTimeoutMs);
      await prepare(agent);
      await agent.exec("sync", bootTimeoutMs);
      await saveMemory(monitor, join(draft, "memory"));
      await ended;
      monitor.close();
    } finally {
      agent.close();
      machine.kill("SIGKILL");
    }
    for (const name of ["payload", "agent", "monitor", "console"]) {
      rmSync(join(draft, name), { force: true });
    }
  });
  return { ...from, disk: join(folder, "disk.qcow2"), memory: join(folder, "memory") };
}

/** A new disk that holds only what differs from the one below it. */
export async function overlayDisk(below: string, disk: string): Promise<void> {
  await runCommand("qemu-img", ["create", "-q", "-f", "qcow2", "-F", "qcow2", "-b", below, disk]);
}
