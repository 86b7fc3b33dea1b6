import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { skep } from "../test/support/cluster/test-cluster.ts";
import type { TestDaemon } from "../test/support/cluster/test-daemon.ts";

const composeFile = (version: number) => `x-common: &common
  image: skep-web:1
  healthcheck: { disable: true }
  deploy:
    update_config: { monitor: 1s, parallelism: 0 }
services:
  web:
    <<: *common
    image: skep-web:${version}
    x-routes: ["shop.test:80"]
    environment: { SIGNUPS: $SIGNUPS }
    deploy:
      replicas: 2
      update_config: { monitor: 1s, parallelism: 0 }
      resources: { limits: { memory: 32M } }
  api:
    <<: *common
    x-routes: ["api.shop.test:80"]
    ports: ["8080:80"]
  db:
    <<: *common
    command: [sh, -c, "for n in $$(seq 200); do seq 9000 | tee -a /dev/shm/cache >> /data/rows; echo checkpoint $$n; sleep 15; done"]
    stop_signal: SIGKILL
    environment: { PASSWORD: $DB_PASSWORD }
    volumes: [data:/data]
  invoices:
    <<: *common
    command: echo sent
    deploy: { mode: replicated-job, labels: { skep.schedule: "*/2 * * * *" } }
volumes:
  data: { labels: { skep.backup: "30 3 * * *" } }
`;

/** Deploys the stack "shop", and gives it five minutes of life: visitors, a backup, a release and a change by hand. */
export async function runShop(manager: TestDaemon): Promise<void> {
  const run = (line: string) => skep(manager, ...line.split(" "));
  const folder = join(manager.host.stateDir, "shop");
  const write = (name: string, text: string) => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };
  const deploy = (version: number) =>
    run(`deploy -f ${write("compose.yml", composeFile(version))}`);
  mkdirSync(folder);
  await run(`secret create restic ${write("password", "for the picture")}`);
  await run(`swarm repository set ${folder}-backups --password-secret=restic`);
  await run("env set -p shop SIGNUPS=on DB_PASSWORD=for-the-picture");
  await deploy(1);
  const changes = async () => {
    await pause(50_000);
    await run("volume backup shop_data");
    await pause(50_000);
    await deploy(2);
    await pause(70_000);
    await run("service scale -d shop_web=3");
  };
  await Promise.all([
    changes(),
    visit(manager, "shop.test", 14),
    visit(manager, "api.shop.test", 5),
  ]);
}

/** Sends about `meanRate` requests a second, in waves. */
async function visit({ host }: TestDaemon, site: string, meanRate: number): Promise<void> {
  const endMs = Date.now() + 300_000;
  for (let round = 0; Date.now() < endMs; round += 1) {
    const rate = Math.round(meanRate * (1 + 0.4 * Math.sin(round / 3 + meanRate)));
    const flags = `-sk -m 3 --noproxy * --rate ${rate}/s --resolve ${site}:443:${host.ip}`;
    const curl = ["curl", ...flags.split(" "), `https://${site}/host?[1-${rate * 8}]`];
    await host.exec(curl).catch(() => pause(1000));
  }
}
