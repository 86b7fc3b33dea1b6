import { Socket } from "node:net";
import { must } from "../../base/assert.ts";
import { systemClock } from "../../base/clock.ts";
import { systemRandom } from "../../base/random.ts";
import { ResolverProcess } from "../../dns/process/resolver-process.ts";
import { duplicateProcessFd } from "../../runtime/container/duplicate-fd.ts";
import { identifyHelper } from "../../runtime/container/process-identity.ts";
import { followResolvConf } from "./follow-resolv-conf.ts";

// Entry point of the DNS resolver process. It must not load code lazily, because an upgrade replaces its files.

const [build = "", predecessorPid] = process.argv.slice(2);
process.title = "skep-dns";

// The supervising process reads heartbeats from stdout. Unlike process.stdout, a socket never blocks.
const supervisor = new Socket({ fd: 1, readable: false });
const resolver = new ResolverProcess({
  folder: process.cwd(),
  build,
  self: must(identifyHelper(process.pid), "this process"),
  predecessorPid: Number(predecessorPid),
  heartbeat() {
    if (supervisor.writable && supervisor.writableLength === 0) supervisor.write("\n");
  },
  hostUpstreams: followResolvConf("/etc/resolv.conf"),
  copyFileOf: duplicateProcessFd,
  clock: systemClock,
  random: systemRandom,
});
supervisor.on("error", () => resolver.requestReplacement());
// The clock's timers do not keep a process alive.
setInterval(() => {}, 2 ** 30);
void resolver.run().then(() => process.exit(0));
