import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import type { CommandResult } from "../../../src/base/command.ts";
import type { JsonSocket } from "../cluster/json-socket.ts";
import { MachineAgent } from "./machine-agent.ts";
import { loginUnit } from "./machine-image.ts";
import { openMonitor } from "./machine-process.ts";

/** Emulated processors are some fifteen times slower than real ones, and several machines share them. */
const commandTimeoutMs = 180_000;
const bootTimeoutMs = 600_000;

/** A running virtual machine with Debian's own kernel, systemd and packages. */
export class Machine {
  /** Its host name: "host1". */
  readonly name: string;
  /** Address of eth0. The second card, eth1, is not configured. */
  readonly ip: string;
  readonly #number: number;
  readonly #folder: string;
  readonly #agent: MachineAgent;
  readonly #monitor: JsonSocket;

  private constructor(number: number, folder: string, agent: MachineAgent, monitor: JsonSocket) {
    this.#number = number;
    this.#folder = folder;
    this.name = `host${number}`;
    this.ip = `10.0.0.${number}`;
    this.#agent = agent;
    this.#monitor = monitor;
  }

  /** Connects to machine `number` of a network, which resumes from a saved state, and gives it its own identity. */
  static async start(number: number, folder: string): Promise<Machine> {
    const monitor = await openMonitor(folder);
    const agent = new MachineAgent(join(folder, "agent"));
    await agent.ready(bootTimeoutMs);
    const machine = new Machine(number, folder, agent, monitor);
    await machine.#personalize();
    return machine;
  }

  /** Runs lines of bash as root, resolves with their standard output, and rejects when they fail. */
  async run(command: string, timeoutMs?: number): Promise<string> {
    const { exitCode, stdout, stderr } = await this.tryRun(command, timeoutMs);
    if (exitCode === 0) return stdout;
    throw new Error(`${this.name}: ${command}: exit code ${exitCode}: ${stderr || stdout}`);
  }

  /** As `run`, but resolves for any exit code. */
  tryRun(command: string, timeoutMs = commandTimeoutMs): Promise<CommandResult> {
    return this.#agent.exec(command, timeoutMs);
  }

  /** Waits for a reboot that the caller brings about. Once the machine is up again, resolves with the time of its reset. */
  async awaitReboot(): Promise<{ readonly resetAtMs: number }> {
    await this.#monitor.event("RESET", bootTimeoutMs);
    const resetAtMs = Date.now();
    await this.#agent.ready(bootTimeoutMs);
    return { resetAtMs };
  }

  /** What the kernel has printed, which can be read even after it has panicked. */
  consoleText(): string {
    return stripVTControlCharacters(readFileSync(join(this.#folder, "console.log"), "latin1"));
  }

  /** Starts the login prompt on the console, which takes a few seconds. */
  async offerLogin(): Promise<void> {
    await this.run(`systemctl unmask ${loginUnit} && systemctl start ${loginUnit}`);
  }

  /** Closes the connections. The machine keeps running. */
  disconnect(): void {
    this.#agent.close();
    this.#monitor.close();
  }

  /** Machines that resume from the same saved state would share their time, identity and random seed. */
  async #personalize(): Promise<void> {
    const reseed = `open F, "+</dev/urandom"; syswrite F, "${randomBytes(32).toString("hex")}"; ioctl F, 0x5207, 0`;
    await this.run(`set -e
date --set @${Date.now() / 1000}
perl -e '${reseed}'
hostname ${this.name}
echo ${this.name} >/etc/hostname
printf '%s\\n' '127.0.0.1 localhost' ${hosts} >/etc/hosts
cat >/etc/systemd/network/eth0.network <<END
[Match]
Name=eth0
[Link]
MACAddress=52:54:00:00:0${this.#number}:00
[Network]
Address=${this.ip}/16
END
rm /etc/machine-id && systemd-machine-id-setup
systemctl restart systemd-journald
networkctl reload
mkdir -p /media/payload
echo '/dev/vdb /media/payload ext4 ro,nofail 0 0' >>/etc/fstab
mount /media/payload`);
  }
}

const hosts = [1, 2, 3].map((number) => `'10.0.0.${number} host${number}'`).join(" ");
