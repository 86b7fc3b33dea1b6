import { join } from "node:path";
import type { ServiceJson } from "../../src/api/wire/service.ts";
import { must } from "../../src/base/assert.ts";
import { docker, getJson, sorted } from "../../test/support/cluster/test-cluster.ts";
import { type DaemonKind, TestDaemon } from "../../test/support/cluster/test-daemon.ts";
import type { TestHost } from "../../test/support/cluster/test-hosts.ts";
import { startRegistry } from "../../test/support/images/image-hosts.ts";
import { buildTestImage } from "../../test/support/images/test-image.ts";
import { DeployProject } from "../../test/support/projects/deploy-project.ts";
import { until } from "../../test/support/until.ts";
import { makeCluster, timed } from "../client-script.ts";
import { startVisitor } from "./visitor.ts";

export interface DeployFigures {
  /** For each changed line, the seconds until all replicas have served it. */
  readonly changed: readonly number[];
  readonly requests: { readonly sent: number; readonly lost: number } | undefined;
  /** The seconds of the commands when nothing has changed, and how many tasks they have started. */
  readonly unchanged: number;
  readonly restarted: number;
}

const replicas = 3;
const dockerfile = 'FROM skep-test\nWORKDIR /app\nCOPY . .\nENV PORT=80\nCMD ["sh", "serve.sh"]\n';
const serve = (line: string) => `echo "${line} $(hostname)" > /www/index.html
trap 'exit 0' TERM
httpd -f -p $PORT -h /www &
wait
`;

// Only Skep builds by the file, and only Skep waits for the migration: Docker refuses the condition. Its published
// ports need IPVS, which not every kernel has, so only Skep gets a visitor.
const composeFile = (image: string, isSkep: boolean) => `
services:
  migrate:
    image: ${image}
    command: [echo, migrated]
    deploy: { mode: replicated-job }
  web:
    image: ${image}
    ${isSkep ? "build: web" : ""}
    ${isSkep ? "depends_on: { migrate: { condition: service_completed_successfully } }" : ""}
    ${isSkep ? "ports: [8080:80]" : ""}
    healthcheck: { test: [CMD, wget, -qO, /dev/null, "http://127.0.0.1/"], interval: 1s }
    deploy:
      replicas: ${replicas}
      update_config: { order: start-first }
`;

/** Deploys an application on three managers, and changes a line of it. The fourth host has the visitor and the registry. */
export async function runDeploys(
  kind: DaemonKind,
  hosts: readonly TestHost[],
  rounds: number,
  tell: (text: string) => void,
): Promise<DeployFigures> {
  const outside = must(hosts[3], "a fourth host");
  const isSkep = kind === "skepd";
  const registry = `${outside.ip}:5000`;
  const args = isSkep ? [] : ["--insecure-registry", registry];
  const daemons = hosts.slice(0, 3).map((host) => new TestDaemon(host, kind, args));
  await Promise.all(daemons.map((daemon) => daemon.start()));
  const first = must(daemons[0], "the first manager");
  await makeCluster(first, daemons.slice(1));
  await first.api("POST", "/images/load", await buildTestImage());
  const image = isSkep ? "site-web" : `${registry}/site-web`;
  const project = new DeployProject(first, "site", {
    "compose.yaml": composeFile(image, isSkep),
    "web/Dockerfile": dockerfile,
    "web/serve.sh": serve("line0"),
  });
  if (!isSkep) await startRegistry(outside);
  const deploy = isSkep ? () => project.skep("deploy") : () => deployWithDocker(project, image);

  const taskIds = async () => sorted((await project.tasks()).map(({ ID }) => ID));
  await deploy();
  await atRest(project);
  const visitor = isSkep ? startVisitor(outside, `http://${first.host.ip}:8080/`) : undefined;
  await visitor?.served("line0", replicas);
  const changed: number[] = [];
  for (let round = 1; round <= rounds; round += 1) {
    project.write({ "web/serve.sh": serve(`line${round}`) });
    const earlier = await taskIds();
    const startMs = performance.now();
    const served = visitor?.served(`line${round}`, replicas);
    const [healthyMs, servedMs = 0] = await Promise.all([
      newTasksHealthy(project, earlier),
      served,
      deploy(),
    ]);
    changed.push((Math.max(healthyMs, servedMs) - startMs) / 1000);
    tell(`a changed line is served after ${changed.at(-1)?.toFixed(2)} s`);
    await atRest(project);
  }
  const requests = await visitor?.stop();

  const before = await taskIds();
  const unchanged = await timed(deploy);
  await atRest(project);
  const restarted = (await taskIds()).filter((id) => !before.includes(id)).length;
  return { changed, requests, unchanged, restarted };
}

/** The time at which the daemon reports a new task of each replica as running, which it does once they are healthy. */
async function newTasksHealthy(
  project: DeployProject,
  earlier: readonly string[],
): Promise<number> {
  const areHealthy = async () =>
    (await project.tasks()).filter(
      ({ ID, Status, JobIteration }) =>
        !earlier.includes(ID) && !JobIteration && Status.State === "running",
    ).length === replicas;
  await until("three new tasks", 120_000, areHealthy, 100);
  return performance.now();
}

async function deployWithDocker(
  { daemon, folder, stack }: DeployProject,
  image: string,
): Promise<void> {
  await docker(daemon, "build", "-t", image, join(folder, "web"));
  await docker(daemon, "push", image);
  await docker(
    daemon,
    "stack",
    "deploy",
    "--detach=true",
    "-c",
    join(folder, "compose.yaml"),
    stack,
  );
}

/** Waits until the update has ended and only the replicas run, and then a second longer. */
async function atRest(project: DeployProject): Promise<void> {
  const isAtRest = async () => {
    const { UpdateStatus } = await getJson<ServiceJson>(project.daemon, "/services/site_web");
    const running = (await project.tasks()).filter(({ Status }) => Status.State === "running");
    const wanted = running.filter(({ DesiredState }) => DesiredState === "running");
    return (
      UpdateStatus?.State !== "updating" &&
      running.length === replicas &&
      wanted.length === replicas
    );
  };
  await until("the end of the update", 120_000, isAtRest, 250);
  await new Promise((resolve) => setTimeout(resolve, 1_000));
}
