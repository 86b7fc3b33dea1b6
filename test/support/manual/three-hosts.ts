import { TestCluster } from "../cluster/test-cluster.ts";
import type { TestImageOptions } from "../images/test-image.ts";
import { Reader } from "./reader.ts";

/** Test hosts reach no registry, so busybox stands in for the pages' images. */
export const standIns = {
  "nginx:1.27-alpine": "skep-guide:1",
  "nginx:1.28-alpine": "skep-guide:2",
  "redis:7": "skep-guide:3",
} as const;

/** Three daemons outside a swarm, which the page calls host1 to host3, at 192.0.2.1 to 192.0.2.3. */
export async function readerOnThreeHosts(
  page: string,
): Promise<{ cluster: TestCluster; reader: Reader }> {
  const images = Object.values(standIns).map(serverImage);
  const cluster = await TestCluster.create({ managers: 0, spares: 3, images });
  const names = new Map<string, string>(Object.entries(standIns));
  const machines = cluster.spares.map(({ host, socket }, index) => {
    const number = index + 1;
    names.set(`host${number}`, `h${number}`).set(`192.0.2.${number}`, host.ip);
    return [`host${number}`, { host, env: { SKEP_HOST: `unix://${socket}` } }] as const;
  });
  return { cluster, reader: new Reader(page, Object.fromEntries(machines), names) };
}

function serverImage(tag: string): TestImageOptions {
  return {
    tag,
    cmd: ["/bin/sh", "-c", "trap exit TERM; httpd -f -h /www & wait"],
    files: { "www/index.html": `<h1>Welcome to nginx!</h1>\n${tag}\n` },
  };
}
