import { existsSync, readFileSync, writeFileSync } from "node:fs";

const files = [2, 3].map((level) => `/proc/sys/net/ipv4/neigh/default/gc_thresh${level}`);
/** What a stock kernel allows for all namespaces together. */
const entriesPerHost = 1024;

/**
 * Test hosts share one kernel, and cannot change its limits from their namespaces. This makes room for the neighbour
 * entries of so many hosts, and returns a function that undoes it.
 */
export function raiseNeighbourLimits(hosts: number): () => void {
  const wanted = hosts * entriesPerHost;
  const tooLow = files
    .filter((file) => existsSync(file))
    .map((file) => ({ file, before: readFileSync(file, "utf8") }))
    .filter(({ before }) => Number(before) < wanted);
  for (const { file } of tooLow) {
    process.stdout.write(`${file} is ${wanted} until the benchmark ends.\n`);
    writeFileSync(file, String(wanted));
  }
  return () => {
    for (const { file, before } of tooLow) writeFileSync(file, before);
  };
}
