import { runIn } from "./commands.ts";

const waitNanoseconds = 100_000;

/**
 * Lets the link wait briefly for further TCP segments, so that generic receive offload (GRO) can merge those that arrive
 * one at a time, as they do from wireguard-go. The last segment of a write never waits, so requests are not delayed.
 */
export async function mergeReceivedSegments(namespace: string, link: string): Promise<void> {
  // The setting exists only in sysfs, which shows the links of the network namespace that mounted it.
  const script = 'mount -t sysfs sysfs /sys && echo "$1" >"/sys/class/net/$0/gro_flush_timeout"';
  await runIn(namespace, "unshare", ["--mount", "sh", "-c", script, link, `${waitNanoseconds}`]);
}
