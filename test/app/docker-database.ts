import { chmodSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { runCommand } from "../../src/base/command.ts";
import { docker } from "../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../support/cluster/test-daemon.ts";
import { DeployProject } from "../support/projects/deploy-project.ts";
import { until } from "../support/until.ts";
import { failoverBase } from "./debian-base.ts";

// A PostgreSQL under writes that runs in Docker, for Skep to adopt.

/** Runs PostgreSQL beside a client that appends the id and time of each committed row to /shared/acks. */
const startDatabase = `export PATH=/usr/lib/postgresql/15/bin:/usr/bin:/bin PGDATA=/var/lib/postgresql/db PGHOST=/tmp
[ -e $PGDATA ] || initdb --no-sync --auth trust
while :; do
  printf '%s\\n' 'create table if not exists orders (id serial);' \\
    'insert into orders default values returning id, extract(epoch from now()) \\watch 0.1' |
    psql -qtA -v ON_ERROR_STOP=1 2> /dev/null >> /shared/acks
  sleep 0.2
done &
exec postgres -k /tmp -h '*'`;

/** The beginning of its service in a compose file. */
export const database = (shared: string) => `
  db:
    image: postgres-standin:15
    user: postgres
    command: [sh, /shared/start]
    stop_signal: SIGINT
    volumes: ["data:/var/lib/postgresql", "${shared}:/shared"]`;

export async function importDatabase({ socket }: TestDaemon): Promise<void> {
  const importing = ["import", join(await failoverBase(), "root.tar"), "postgres-standin:15"];
  await runCommand("docker", ["-H", `unix://${socket}`, ...importing], { timeoutMs: 600_000 });
}

/** `file` makes the compose file, and gets the path that `database` needs. */
export function databaseProject(
  manager: TestDaemon,
  name: string,
  file: (shared: string) => string,
): DeployProject {
  const project = new DeployProject(manager, name, {});
  const shared = dirname(acksFile(project));
  mkdirSync(shared);
  chmodSync(shared, 0o777);
  writeFileSync(join(shared, "start"), startDatabase);
  writeFileSync(acksFile(project), "");
  chmodSync(acksFile(project), 0o666);
  project.write({ "compose.yaml": file(shared) });
  return project;
}

export function acksFile({ folder }: DeployProject): string {
  return `${folder}-shared/acks`;
}

/** The ids of the committed rows. */
export function acknowledged(project: DeployProject): string[] {
  return readFileSync(acksFile(project), "utf8").match(/^\d+(?=\|.*\n)/gm) ?? [];
}

export async function untilMoreRows(project: DeployProject): Promise<void> {
  const wanted = acknowledged(project).length + 5;
  await until("more rows", 180_000, () => acknowledged(project).length >= wanted);
}

/** Joins two Docker Engines on port 2378, since Skep has 2377. */
export async function makeDockerSwarm(manager: TestDaemon, worker: TestDaemon): Promise<void> {
  const address = ({ host }: TestDaemon) => [
    "--listen-addr=0.0.0.0:2378",
    `--advertise-addr=${host.ip}:2378`,
  ];
  await docker(manager, "swarm", "init", ...address(manager));
  const token = (await docker(manager, "swarm", "join-token", "-q", "worker")).trim();
  await docker(
    worker,
    "swarm",
    "join",
    "--token",
    token,
    ...address(worker),
    `${manager.host.ip}:2378`,
  );
}
