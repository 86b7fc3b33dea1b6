import { statSync } from "node:fs";
import { join } from "node:path";
import type { TestHost } from "../support/cluster/test-hosts.ts";
import { MachineAgent } from "../support/machines/machine-agent.ts";
import { systemImage } from "./system-image.ts";

export const slowMs = 600_000;

export interface Arm64Machine {
  /** Runs lines of bash as root, resolves with their output, and rejects if one fails. */
  run(script: string): Promise<string>;
  disconnect(): void;
}

/** Boots a machine that takes the address of a test host, and ends with that host. It has the file `deb` as /skep.deb. */
export async function bootMachine(host: TestHost, deb: string): Promise<Arm64Machine> {
  const image = await systemImage();
  const links = `address flush dev eth0
    link add bridge0 up type bridge
    tuntap add tap0 mode tap
    link set tap0 master bridge0 up
    link set eth0 master bridge0\n`;
  await host.exec(["ip", "-batch", "-"], links);
  const socket = join(host.stateDir, "agent");
  const qemu = [
    ...["qemu-system-aarch64", "-M", "virt", "-cpu", "neoverse-n1", "-m", "2048", "-nodefaults"],
    ...["-display", "none", "-serial", `file:${join(host.stateDir, "console.log")}`],
    ...["-kernel", join(image, "vmlinuz"), "-initrd", join(image, "initrd")],
    ...["-append", "console=ttyAMA0 net.ifnames=0 quiet mitigations=off cryptomgr.notests"],
    ...["-drive", `file=${join(image, "disk")},format=raw,if=virtio,snapshot=on`],
    ...["-drive", `file=${deb},format=raw,if=virtio,readonly=on`],
    ...["-netdev", "tap,id=net,ifname=tap0,script=no,downscript=no"],
    ...["-device", "virtio-net-pci,netdev=net,romfile=", "-device", "virtio-rng-pci"],
    ...[
      "-device",
      "virtio-serial",
      "-chardev",
      `socket,id=agent,path=${socket},server=on,wait=off`,
    ],
    ...["-device", "virtserialport,chardev=agent,name=org.qemu.guest_agent.0"],
  ];
  host.spawn("setpriv", ["--pdeathsig", "KILL", ...qemu], {
    stdio: ["ignore", "ignore", "inherit"],
  });
  const agent = new MachineAgent(socket);
  await agent.ready(slowMs);
  const run = async (script: string): Promise<string> => {
    const { exitCode, stdout, stderr } = await agent.exec(`set -e\n${script}`, slowMs);
    if (exitCode !== 0) throw new Error(`${script}: exit code ${exitCode}: ${stderr || stdout}`);
    return stdout;
  };
  await run(`udevadm settle
    ip address add ${host.ip}/24 dev eth0
    ip link set eth0 up
    head -c ${statSync(deb).size} /dev/vdb >/skep.deb`);
  return { run, disconnect: () => agent.close() };
}
