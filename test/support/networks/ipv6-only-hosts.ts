import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { TestDaemon } from "../cluster/test-daemon.ts";
import type { TestHost } from "../cluster/test-hosts.ts";
import { layerWithProgram } from "../images/host-program.ts";
import { buildTestImage } from "../images/test-image.ts";
import { until } from "../until.ts";
import { answers, peerImage, serverScript, shell } from "./dual-stack-hosts.ts";

/** The address of the servers on the router. The other hosts reach it only by their default route. */
export const remoteAddress = "2001:db8:99::1";

/** The only address that a host has after `startRouter` or `makeIpv6Only`. */
export function globalAddress({ ip }: TestHost): string {
  return `2001:db8:77::${ip.split(".")[3]}`;
}

/**
 * Makes a host the IPv6 router of the others. At `remoteAddress` it has a name server that resolves every name to that
 * address, and the web server of `peerImage`.
 */
export async function startRouter(router: TestHost): Promise<void> {
  await replaceIpv4(router);
  await shell(router, `ip address add ${remoteAddress}/128 dev lo nodad`);
  // Without router mode on its link, its neighbour advertisements would withdraw the routes that it has advertised.
  await shell(router, "echo 1 >/proc/sys/net/ipv6/conf/eth0/forwarding");
  const nameServer = fileURLToPath(new URL("ipv6-name-server-main.js", import.meta.url));
  router.spawn(process.execPath, [nameServer, remoteAddress], { stdio: "ignore" });
  router.spawn("sh", ["-c", serverScript, "sh", router.stateDir, "busybox"], { stdio: "ignore" });
  await answers(router, `[${remoteAddress}]/cgi-bin/peer`, `[${remoteAddress}]`);
  await until("the name server", 60_000, async () =>
    (await router.exec(["ss", "-lun"])).includes(":53 "),
  );
}

/** Leaves a host with only its `globalAddress` and a default route through the router. */
export async function makeIpv6Only(host: TestHost, router: TestHost): Promise<void> {
  await replaceIpv4(host);
  await shell(host, `ip route add ::/0 via ${globalAddress(router)}`);
}

/**
 * A daemon whose /etc/resolv.conf names the router's name server, and whose configuration file is empty. It cannot
 * adopt containers after a restart, because each start has a new mount namespace.
 */
export function daemonWithNameServer(host: TestHost): TestDaemon {
  mkdirSync(host.stateDir, { recursive: true });
  const [resolvConf, config] = [join(host.stateDir, "resolv.conf"), join(host.stateDir, "c.json")];
  writeFileSync(resolvConf, `nameserver ${remoteAddress}\n`);
  writeFileSync(config, "{}");
  // The daemon looks for the folder certs.d next to its configuration file.
  const daemon = new TestDaemon(host, "skepd", ["--config-file", config]);
  const script = 'mount --bind "$0" /etc/resolv.conf && exec "$@"';
  daemon.prefix = ["unshare", "-m", "sh", "-c", script, resolvConf];
  return daemon;
}

/** Writes `peerImage`, with glibc's `getent` added, to a file in the host's folder, and resolves with its path. */
export async function writePeerImage({ stateDir }: TestHost): Promise<string> {
  const file = join(stateDir, "peer.tar");
  const cmd = ["/bin/sh", "-c", serverScript, "sh", "/www"];
  const upper = await layerWithProgram("/usr/bin/getent");
  writeFileSync(file, await buildTestImage({ tag: peerImage, cmd, upper }));
  return file;
}

/** A shell command for `peerImage` that prints the address from which the router sees the request come. */
export function askPeer(name: string): string {
  return `printf 'GET /cgi-bin/peer HTTP/1.0\\r\\n\\r\\n' | nc -w 20 ${name} 80 | tail -n 1`;
}

async function replaceIpv4(host: TestHost): Promise<void> {
  const address = `${globalAddress(host)}/64`;
  await shell(host, `ip -4 address flush dev eth0; ip address add ${address} dev eth0 nodad`);
}
