import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { runCommand } from "../../../src/base/command.ts";
import { getJson, httpGet, joinSwarm, skep } from "../cluster/test-cluster.ts";
import { TestDaemon } from "../cluster/test-daemon.ts";
import type { TestHost, TestNetwork } from "../cluster/test-hosts.ts";
import { call } from "../cluster/troubled-nodes.ts";
import { buildTestImage } from "../images/test-image.ts";
import { until } from "../until.ts";

/** A web server that answers / with its hostname, and /cgi-bin/peer with the client's address. */
export const peerImage = "skep-peer:1";
export const serverScript = `mkdir -p "$1/cgi-bin"; cd "$1"; hostname > index.html
printf '#!/bin/sh\\necho; echo "$REMOTE_ADDR"\\n' > cgi-bin/peer; chmod +x cgi-bin/peer
exec $2 httpd -f -p 80`;

export interface DualStackHosts {
  readonly manager: TestDaemon;
  /** Its host has IPv6 turned off. */
  readonly worker: TestDaemon;
  /** A host on the same link without a daemon, with the web server of `peerImage`. */
  readonly outside: TestHost;
}

export interface InspectedContainer {
  readonly State: { readonly Pid: number };
  readonly NetworkSettings: {
    readonly Ports: Record<string, unknown>;
    readonly Networks: Record<string, Record<string, unknown>>;
  };
}

/** Sets up the first three hosts of a network with IPv6. */
export async function startDualStackHosts({ hosts }: TestNetwork): Promise<DualStackHosts> {
  const manager = new TestDaemon(must(hosts[0], "a first host"));
  const worker = new TestDaemon(must(hosts[1], "a second host"));
  const outside = must(hosts[2], "a third host");
  await shell(worker.host, "echo 1 > /proc/sys/net/ipv6/conf/all/disable_ipv6");
  outside.spawn("sh", ["-c", serverScript, "sh", outside.stateDir, "busybox"], { stdio: "ignore" });
  const image = join(manager.host.stateDir, "peer.tar");
  const cmd = ["/bin/sh", "-c", serverScript, "sh", "/www"];
  writeFileSync(image, await buildTestImage({ tag: peerImage, cmd }));
  await Promise.all(
    [manager, worker].map(async (daemon) => {
      await daemon.start();
      await skep(daemon, "image", "load", "-i", image);
    }),
  );
  await skep(manager, "swarm", "init", "--advertise-addr", manager.host.ip);
  await joinSwarm(worker, "worker", manager);
  return { manager, worker, outside };
}

/** Starts a container of `peerImage` with these settings by network. Resolves with its process id. */
export async function runPeer(
  daemon: TestDaemon,
  name: string,
  endpoints: Record<string, object>,
  hostConfig: object = {},
): Promise<number> {
  await call(daemon, "POST", `/containers/create?name=${name}`, {
    Image: peerImage,
    Hostname: name,
    HostConfig: { NetworkMode: Object.keys(endpoints)[0], ...hostConfig },
    NetworkingConfig: { EndpointsConfig: endpoints },
  });
  await call(daemon, "POST", `/containers/${name}/start`);
  return (await inspect(daemon, name)).State.Pid;
}

export function inspect(daemon: TestDaemon, container: string): Promise<InspectedContainer> {
  return getJson<InspectedContainer>(daemon, `/containers/${container}/json`);
}

/** Runs a script on a host, or in the network namespace of a process. */
export async function shell(where: TestHost | number, script: string): Promise<string> {
  const args = ["sh", "-ec", script];
  if (typeof where !== "number") return (await where.exec(args)).trim();
  return (await runCommand("nsenter", [`--net=/proc/${where}/ns/net`, ...args])).stdout.trim();
}

/** Waits until the web server at `address` gives this answer. */
export async function answers(
  from: TestHost | number,
  address: string,
  want: string,
): Promise<void> {
  let last = "";
  await until(`"${want}" from ${address}`, 30_000, async () => {
    last = await httpGet(from, `http://${address}`).catch(String);
    return last.trim() === want;
  }).catch((error: unknown) => assert.fail(`${String(error)}; the last answer was ${last}`));
}

/** Sends one router advertisement with this MTU to a test host. */
export async function advertiseRouter(router: TestHost, to: TestHost, mtu: number): Promise<void> {
  await shell(router, "ip addr replace fe80::77/64 dev eth0 nodad");
  const mtuOption = `05010000${mtu.toString(16).padStart(8, "0")}`;
  await router.exec(["python3", "-c", advertisementScript("eth0", to.ipv6, mtuOption)]);
}

/**
 * A Python script that sends a router advertisement with a lifetime of 30 minutes from fe80::77 (RFC 4861, section 4.2).
 * `options` are in hexadecimal.
 */
export function advertisementScript(link: string, to: string, options: string): string {
  return `import socket, struct
s = socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6)
s.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_UNICAST_HOPS, 255)
s.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
s.bind(("fe80::77", 0, 0, socket.if_nametoindex("${link}")))
s.sendto(struct.pack("!BBHBBHII", 134, 0, 0, 64, 0, 1800, 0, 0) + bytes.fromhex("${options}"), ("${to}", 0))`;
}

export function isClosed(from: TestHost | number, address: string): Promise<boolean> {
  return httpGet(from, `http://${address}`).then(
    () => false,
    () => true,
  );
}
