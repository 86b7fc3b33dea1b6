import { must } from "../../../src/base/assert.ts";
import { createHosts } from "./test-hosts.ts";

// Makes a test host with a sleeping process, prints the host's name and that process's id, and waits to be killed.

const host = must((await createHosts(1)).hosts[0], "the host");
const { pid } = host.spawn("sleep", ["600"], { detached: true, stdio: "ignore" });
process.stdout.write(`${host.name} ${pid}\n`);
