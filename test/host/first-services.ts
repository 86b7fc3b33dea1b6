import assert from "node:assert/strict";
import { until } from "../support/until.ts";
import { dockerCli, fetchFrom, type Hosts } from "./hosts.ts";

/** Starts the container "one" on each host, which later checks use. */
export function checkContainers(hosts: () => Hosts): void {
  it("runs containers, whose published ports other hosts reach", async () => {
    const { debian12, debian13 } = hosts();
    const run = `${dockerCli} run -d --name one --restart always -p 8081:80 nginx:1.27`;
    await Promise.all([debian12.run(run), debian13.run(run)]);
    assert.equal(await fetchFrom(debian12, "http://host2:8081/"), "1.27\n");
    assert.equal(await fetchFrom(debian13, "http://host1:8081/"), "1.27\n");
  });
}

/** Needs a cluster. Later checks use the service. */
export function checkFirstService(hosts: () => Hosts): void {
  it("runs, updates and rolls back a service", async () => {
    const { debian12, debian13 } = hosts();
    await debian12.run("skep network create back");
    await debian12.run(
      "skep service create --name web --network back --replicas 3 -p 8080:80 nginx:1.27",
    );
    for (const node of ["host1", "host2"]) {
      assert.equal(await debian13.run(`curl http://${node}:8080/`), "1.27\n", node);
    }
    await debian12.run("skep service update --image nginx:1.28 --update-order start-first web");
    await debian12.run("skep service rollback web");
    assert.equal(await fetchFrom(debian12, "http://host2:8080/"), "1.27\n");
    // Debian's kernels accept the rules for the metadata service. No packet is sent there.
    for (const host of [debian12, debian13]) {
      const rules = await host.run("nft list ruleset");
      assert.match(rules, /169\.254\.169\.254[^}]*\}.* meta mark set 0x21000000/);
      assert.match(rules, /reject with tcp reset/);
    }
    // These machines have cgroup v2, whose files differ from those of v1.
    const top = "skep top --format '{{.CPUPerc}} {{.MemUsage}} {{.Connections}}'";
    const measured = /^\d+\.\d% [\d.]+[KM]iB \d+\.\d$/m;
    await until("the service's metrics", 60_000, async () =>
      measured.test(await debian12.run(top)),
    );
  });
}
