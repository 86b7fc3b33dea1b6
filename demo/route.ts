import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { skep } from "../test/support/cluster/test-cluster.ts";
import type { TestDaemon } from "../test/support/cluster/test-daemon.ts";
import { until } from "../test/support/until.ts";
import type { Narrator } from "./narrator.ts";

const name = "shop.test";

/** Gives a service a route, and asks each of the `nodes` for it by HTTPS. curl trusts only the swarm's CA. */
export async function showRoute(
  { step, say, quote, timed }: Narrator,
  manager: TestDaemon,
  nodes: readonly TestDaemon[],
): Promise<void> {
  const run = (line: string) => skep(manager, ...line.split(" "));
  const root = join(manager.host.stateDir, "sites.pem");
  const visit = ({ host }: TestDaemon) => {
    const flags = `-sSf -m 3 --noproxy * --cacert ${root} --resolve ${name}:443:${host.ip}`;
    const curl = ["curl", ...flags.split(" "), `https://${name}/host`];
    const ask = () => manager.host.exec(curl).catch(() => "");
    return until(`https://${name} at ${host.name}`, 60_000, ask, 200);
  };

  step(`a route: https://${name} on every node, with a certificate of the swarm's CA`);
  say(`skep service create --name site --replicas 2 --route ${name}:80 skep-web:2`);
  const answers = await timed("until every living node answered by HTTPS", async () => {
    await run(`service create -d --name site --replicas 2 --route ${name}:80 skep-web:2`);
    const printRoot = () => run("swarm site-ca").catch(() => "");
    writeFileSync(root, await until("the swarm's CA", 60_000, printRoot, 200));
    return await Promise.all(nodes.map(visit));
  });
  for (const [index, { host }] of nodes.entries()) {
    say(`${host.name} has passed the request to the container ${answers[index]?.trim()}`);
  }
  quote(await run("route ls"));
}
