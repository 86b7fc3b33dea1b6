import { randomBytes } from "node:crypto";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { httpGet, skep } from "../cluster/test-cluster.ts";
import type { TestDaemon } from "../cluster/test-daemon.ts";
import type { TestHost } from "../cluster/test-hosts.ts";
import { until } from "../until.ts";
import { buildTestImage } from "./test-image.ts";

/** The flags that let a daemon use the registry of any test host. */
export const registryArgs = ["--insecure-registry", "10.77.0.0/24"];

/** Writes an image that sleeps and has a layer of random bytes to the host's folder, and returns the path. */
export async function writeRandomImage(
  host: TestHost,
  tag: string,
  bytes: number,
): Promise<string> {
  const path = join(host.stateDir, "random.tar");
  const upper = [{ name: "data", content: randomBytes(bytes) }];
  await writeFile(path, await buildTestImage({ tag, cmd: ["sleep", "1000"], upper }));
  return path;
}

/** Loads such an image on one daemon. */
export async function loadRandomImage(
  daemon: TestDaemon,
  tag: string,
  bytes: number,
): Promise<void> {
  const path = await writeRandomImage(daemon.host, tag, bytes);
  await skep(daemon, "image", "load", "-i", path);
  await rm(path);
}

/** Starts docker-registry with the host's folder `registry`, and returns its address. It ends with the host. */
export async function startRegistry(host: TestHost): Promise<string> {
  const address = `${host.ip}:5000`;
  const config = join(host.stateDir, "registry.yml");
  const storage = `{ filesystem: { rootdirectory: ${host.stateDir}/registry } }`;
  await writeFile(config, `version: 0.1\nstorage: ${storage}\nhttp: { addr: "${address}" }\n`);
  host.spawn("docker-registry", ["serve", config], { stdio: "ignore" });
  await until("the registry", 30_000, () => httpGet(host, `http://${address}/v2/`).catch(() => ""));
  return address;
}

/** Starts docker-registry on a host with one image of random bytes, and returns its name. */
export async function serveRandomImage(host: TestHost, bytes: number): Promise<string> {
  const name = `${await startRegistry(host)}/app:1`;
  const path = await writeRandomImage(host, name, bytes);
  const copy = "env NO_PROXY=* skopeo --insecure-policy copy --dest-tls-verify=false".split(" ");
  await host.exec([...copy, `docker-archive:${path}`, `docker://${name}`]);
  await rm(path);
  return name;
}

/** Limits what a host sends. */
export async function limitRate(host: TestHost, megabitsPerSecond: number): Promise<void> {
  const limit = `tbf rate ${megabitsPerSecond}mbit burst 256kb latency 50ms`;
  await host.exec(`tc qdisc replace dev eth0 root ${limit}`.split(" "));
}

/** The number of bytes that a host has sent to others. */
export async function sentBytes(host: TestHost): Promise<number> {
  const text = await host.exec(["ip", "-j", "-s", "link", "show", "eth0"]);
  return (JSON.parse(text) as [{ stats64: { tx: { bytes: number } } }])[0].stats64.tx.bytes;
}
