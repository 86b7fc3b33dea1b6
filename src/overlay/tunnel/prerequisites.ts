import { closeSync, openSync } from "node:fs";
import { errnoCode, isClusterError } from "../../base/errors.ts";
import { tryIn } from "../../network/kernel/commands.ts";
import { portIsTaken } from "../../network/ports/port-check.ts";
import { TunnelSetupError } from "./tunnel-setup-error.ts";

// Host prerequisites for a WireGuard device. Each check throws a TunnelSetupError.

const tunDevice = "/dev/net/tun";

/** Checks everything, without creating a device on the host. */
export async function checkHost(port: number): Promise<void> {
  if (!(await hasKernelWireguard())) await checkWireguardGo();
  await checkWg();
  await checkPort(port);
}

/** Tries to create a device in a temporary network namespace. */
export async function hasKernelWireguard(): Promise<boolean> {
  const args = ["--net", "ip", "link", "add", "wg0", "type", "wireguard"];
  return (await tryIn(undefined, "unshare", args)).exitCode === 0;
}

export async function checkWg(): Promise<void> {
  if (await isInstalled("wg")) return;
  throw new TunnelSetupError("the program wg is not installed", "apt-get install wireguard-tools");
}

export async function checkPort(port: number): Promise<void> {
  if (!(await portIsTaken("udp", port))) return;
  throw new TunnelSetupError(
    `port ${port}/udp is held by another program or WireGuard device`,
    "start skepd with another --wireguard-port",
  );
}

/** For a kernel without WireGuard. */
export async function checkWireguardGo(): Promise<void> {
  if (!(await isInstalled("wireguard-go"))) {
    throw new TunnelSetupError(
      "the kernel has no WireGuard, and wireguard-go is not installed",
      "apt-get install wireguard-go wireguard-tools",
    );
  }
  try {
    closeSync(openSync(tunDevice, "r+"));
  } catch (error) {
    throw new TunnelSetupError(
      `the kernel has no WireGuard, and wireguard-go cannot open ${tunDevice} (${errnoCode(error)})`,
      "modprobe wireguard || modprobe tun",
    );
  }
}

// A timeout counts as installed: the program exists, but the host is busy.
function isInstalled(program: string): Promise<boolean> {
  return tryIn(undefined, program, ["--version"]).then(
    () => true,
    (error: unknown) => isClusterError(error, "DEADLINE_EXCEEDED"),
  );
}
