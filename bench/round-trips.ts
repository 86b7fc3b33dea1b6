import { FarProject, roundTripsMax } from "../test/support/cluster/far-project.ts";
import { TestCluster } from "../test/support/cluster/test-cluster.ts";
import { median } from "./median.ts";
import { runBench } from "./run-bench.ts";

// Runs `skep status` and an unchanged deploy by ssh, at round trips of 0 and 100 ms, with a login open.

const rounds = 5;
let cluster: TestCluster | undefined;
await runBench(main, () => cluster?.destroy());

async function main(): Promise<void> {
  cluster = await TestCluster.create({ managers: 1, images: [{}] });
  const project = await FarProject.create(cluster);
  await project.run("near", "skep deploy");
  await project.run("far", "skep status");
  const print = (...cells: unknown[]) => process.stdout.write(`| ${cells.join(" | ")} |\n`);
  print("command", "at 0 ms", "at 100 ms", "round trips in sequence", "target", "met");
  print(...Array(6).fill("---"));
  for (const [command, limit] of Object.entries(roundTripsMax)) {
    const times = { near: [] as number[], far: [] as number[] };
    for (let round = 0; round < rounds; round += 1)
      for (const link of ["near", "far"] as const)
        times[link].push((await project.run(link, command)).ms);
    const seconds = Object.values(times).map((all) => `${(median(all) / 1000).toFixed(2)} s`);
    const trips = await project.roundTrips(command, limit);
    print(command, ...seconds, trips, `<= ${limit}`, trips <= limit ? "yes" : "NO");
  }
}
