import assert from "node:assert/strict";
import type { Machine } from "../support/machines/machine.ts";

type Shell = Pick<Machine, "run">;

/** Needs a cluster that the first host leads, and a free address in the hosts' subnet. */
export function checkFloating(
  hosts: () => Record<"debian12" | "debian13", Shell>,
  ip: string,
): void {
  it(`moves the floating address ${ip} to each host, which announces it`, async () => {
    const { debian12, debian13 } = hosts();
    const until = (test: string) => `until ${test}; do sleep 1; done`;
    const gone = until(`[ -z "$(ip address show to ${ip})" ]`);
    const macOf = (host: Shell) => host.run("ip -br link show eth0 | awk '{ printf $3 }'");
    const [first, second] = (
      await debian12.run("skep node ls --format '{{.Hostname}}' | sort")
    ).split("\n");
    assert.match(await debian12.run(`skep swarm address add ${ip}`), /is on node/);
    for (const [name, holder, other] of [
      [second, debian13, debian12],
      [first, debian12, debian13],
    ] as const) {
      await debian12.run(
        `skep node update --label-add front=${name} ${name} && skep swarm update --route-nodes front=${name}`,
      );
      // An announcement only changes entries that exist.
      await other.run(`set -e
        ${gone}
        ip neighbour replace ${ip} dev eth0 lladdr 02:00:00:00:00:01 nud stale
        ${until(`ip neighbour show ${ip} | grep -q ${await macOf(holder)}`)}`);
    }
    await debian12.run(
      `skep swarm address rm ${ip} && skep swarm update --route-nodes all && ${gone}`,
    );
  });
}
