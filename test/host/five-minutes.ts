import assert from "node:assert/strict";
import { readmeCommands } from "../support/readme-commands.ts";
import { until } from "../support/until.ts";
import { dockerCli, fetchFrom, type Hosts, joinCommandIn } from "./hosts.ts";

const blocks = readmeCommands("A cluster in five minutes");
const first = blocks.findIndex(([command]) => command?.startsWith("skep swarm init"));
const [begin = [], use = []] = blocks.slice(first);

/** Forms the cluster of "A cluster in five minutes" in README.md, which later checks use. */
export function checkNewCluster(hosts: () => Hosts): void {
  it("runs containers, whose published ports other hosts reach", async () => {
    const { debian12, debian13 } = hosts();
    const run = `${dockerCli} run -d --name one --restart always -p 8081:80 nginx:1.27`;
    await Promise.all([debian12.run(run), debian13.run(run)]);
    assert.equal(await fetchFrom(debian12, "http://host2:8081/"), "1.27\n");
    assert.equal(await fetchFrom(debian13, "http://host1:8081/"), "1.27\n");
  });

  it("forms a cluster with the commands of README.md", async () => {
    const { debian12, debian13 } = hosts();
    let output = "";
    for (const command of begin) output += await debian12.run(command);
    // The first of the printed commands adds a worker.
    await debian13.run(joinCommandIn(output));
    const nodes = await debian12.run("skep node ls --format '{{.Hostname}} {{.Status}}'");
    assert.deepEqual(nodes.trim().split("\n").sort(), ["host1 Ready", "host2 Ready"]);
  });
}

/** Runs the other commands of that section. Later checks use the service. */
export function checkFirstService(hosts: () => Hosts): void {
  it("runs, updates and rolls back a service with the commands of README.md", async () => {
    const { debian12, debian13 } = hosts();
    assert.ok(use.length > 5);
    for (const command of use) {
      if (command.startsWith("curl")) {
        for (const node of ["host1", "host2"]) {
          assert.equal(await debian13.run(command.replace("any-node", node)), "1.27\n", node);
        }
      } else await debian12.run(command);
    }
    assert.equal(await fetchFrom(debian12, "http://host2:8080/"), "1.27\n");
    // These machines have cgroup v2, whose files differ from those of v1.
    const top = "skep top --format '{{.CPUPerc}} {{.MemUsage}} {{.Connections}}'";
    const measured = /^\d+\.\d% [\d.]+[KM]iB \d+\.\d$/m;
    await until("the service's metrics", 60_000, async () =>
      measured.test(await debian12.run(top)),
    );
  });
}
