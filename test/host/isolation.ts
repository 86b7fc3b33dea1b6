import type { Machine } from "../support/machines/machine.ts";
import type { IsolationHost } from "../support/networks/isolation/try-paths.ts";
import { TwoStacks } from "../support/networks/isolation/two-stacks.ts";
import type { Hosts } from "./hosts.ts";

/** Needs a cluster, and leaves it as it was. Debian 13 has the fast path, and Debian 12 has none. */
export function checkIsolation(hosts: () => Hosts): void {
  it("keeps two stacks apart, with the fast path and without", async () => {
    const { debian12, debian13 } = hosts();
    const stacks = await TwoStacks.deploy({
      hosts: [isolationHost(debian12), isolationHost(debian13)],
      image: "nginx:1.27",
      vxlanPort: 4789,
      timeoutMs: 120_000,
    });
    try {
      await stacks.assertIsolated();
    } finally {
      await stacks.remove();
    }
  });
}

function isolationHost(machine: Machine): IsolationHost {
  const { name, ip } = machine;
  const run = (script: string) => machine.run(script);
  return { name, ip, run, socket: "/var/run/skep.sock", execRoot: "/run/skep" };
}
