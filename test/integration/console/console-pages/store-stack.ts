import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { scriptImage } from "../../../support/cluster/script-service.ts";
import type { TestDaemon } from "../../../support/cluster/test-daemon.ts";

interface Version {
  readonly grace: string;
  readonly mode: string;
  readonly migration: string;
}

export const firstVersion: Version = { grace: "30s", mode: "0444", migration: "echo migrated" };

/** Writes the compose file of the stack "store", and returns the arguments of its `skep deploy`. */
export function storeDeploy(daemon: TestDaemon, { grace, mode, migration }: Version): string[] {
  const folder = join(daemon.host.stateDir, "store");
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "password.txt"), "hunter2");
  const text = `x-common: &common
  image: ${scriptImage.tag}
  stop_signal: SIGKILL
services:
  db:
    <<: *common
    command: [sh, -c, "seq 90000 > /data/rows; exec sleep 1000"]
    volumes: [data:/data]
  migrate:
    <<: *common
    command: [sh, -c, "${migration}"]
    deploy: { mode: replicated-job, restart_policy: { condition: none } }
  web:
    <<: *common
    command: httpd -f -p 80
    stop_grace_period: ${grace}
    depends_on: { migrate: { condition: service_completed_successfully } }
    routes: ["store.example.com:80", "*.store.example.com/api:80,sticky"]
    environment:
      BANNER: <b>sale</b>
      DATABASE_URL: postgres://store@db:5432/store?sslmode=disable&application_name=storefront
      PROXY: ""
    tmpfs: [/tmp:size=16m]
    secrets: [{ source: password, mode: ${mode} }, { source: password, env: PGPASSWORD }]
    configs: [{ source: site, target: /etc/store/site.conf }]
    deploy:
      resources: { limits: { memory: 16M, cpus: "0.5" }, reservations: { memory: 8M } }
      update_config: { monitor: 1s }
volumes:
  data: { labels: { skep.backup: "30 3 29 2 *", skep.backup.keep: last=3 daily=7 } }
secrets:
  password: { file: password.txt }
configs:
  site: { content: theme=dark }
`;
  writeFileSync(join(folder, "compose.yml"), text);
  return ["deploy", "-f", join(folder, "compose.yml")];
}
