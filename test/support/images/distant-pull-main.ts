import { systemClock } from "../../../src/base/clock.ts";
import { runCommand } from "../../../src/base/command.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { ImageStore } from "../../../src/image/image-store.ts";
import { MockRegistry, mockImage } from "./mock-registry.ts";

// Runs on a test host without a route for IPv6, and pulls into the folder of its argument. The registry's name has
// addresses of both families. The first packet of each connection to it is lost, so that connecting takes a second.

const registry = new MockRegistry(await mockImage());
const port = (await registry.listen()).split(":")[1];
const input = `table ip distance {
  set seen { type inet_service; flags dynamic; }
  chain input {
    type filter hook input priority 0;
    tcp dport ${port} tcp sport != @seen add @seen { tcp sport } drop
  }
}`;
await runCommand("nft", ["-f", "-"], { input });
const store = await ImageStore.open({
  root: process.argv[2] ?? "",
  log: silentLogger,
  clock: systemClock,
  insecureRegistries: ["2001:db8::/32"],
  ...{ resolve: async () => ["127.0.0.1", "2001:db8::1", "2001:db8::2"] },
});
const { id } = await store.pull(`distant.test:${port}/app:1`);
process.stdout.write(id === registry.image.id ? "pulled" : id);
registry.close();
