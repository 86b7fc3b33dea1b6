import assert from "node:assert/strict";
import type { TaskJson } from "../../../src/api/wire/task.ts";
import { buildTestImage } from "../images/test-image.ts";
import { until } from "../until.ts";
import { describeTasks, getJson, serviceOf, tasksOf } from "./test-cluster.ts";
import type { TestDaemon } from "./test-daemon.ts";

// For tests that prepare each host in their own way before its daemon starts. They use the API alone.

const image = "skep-test:latest";
export const waitTimeoutMs = 60_000;

/** Makes a call that must succeed, and resolves with its body. */
export async function call(
  daemon: TestDaemon,
  method: string,
  path: string,
  body?: unknown,
): Promise<unknown> {
  const answer = await daemon.api(method, path, body, waitTimeoutMs);
  assert.ok(answer.status < 300, `${method} ${path}: ${JSON.stringify(answer.body)}`);
  return answer.body;
}

/** Gives running daemons the test image, and makes a swarm of them. */
export async function formSwarm(manager: TestDaemon, ...workers: TestDaemon[]): Promise<void> {
  const archive = await buildTestImage();
  const addresses = ({ host }: TestDaemon) => ({ ListenAddr: "0.0.0.0", AdvertiseAddr: host.ip });
  for (const daemon of [manager, ...workers]) await call(daemon, "POST", "/images/load", archive);
  await call(manager, "POST", "/swarm/init", addresses(manager));
  const { JoinTokens } = await getJson<{ JoinTokens: { Worker: string } }>(manager, "/swarm");
  for (const worker of workers) {
    const target = { RemoteAddrs: [manager.host.ip], JoinToken: JoinTokens.Worker };
    await call(worker, "POST", "/swarm/join", { ...addresses(worker), ...target });
  }
}

export interface ServiceWish {
  readonly script?: string;
  readonly replicas?: number | "global";
  readonly mounts?: readonly object[];
  /** The only daemon that may run it. */
  readonly on?: TestDaemon;
}

export async function createService(
  manager: TestDaemon,
  name: string,
  { script = "exec sleep 600", replicas = 1, mounts = [], on }: ServiceWish = {},
): Promise<void> {
  const hostname = on?.host.name.replace(/^.*-/, "");
  await call(manager, "POST", "/services/create", {
    Name: name,
    Mode: replicas === "global" ? { Global: {} } : { Replicated: { Replicas: replicas } },
    UpdateConfig: { Parallelism: 1, Monitor: 1e9 },
    TaskTemplate: {
      ContainerSpec: {
        Image: image,
        Command: ["sh", "-c", script],
        Mounts: mounts,
        StopSignal: "SIGKILL",
      },
      Placement: { Constraints: hostname === undefined ? [] : [`node.hostname==${hostname}`] },
    },
  });
}

/** Replaces all tasks, as `service update --force` does. */
export async function forceUpdate(manager: TestDaemon, name: string): Promise<void> {
  const { Spec, Version } = await serviceOf(manager, name);
  const ForceUpdate = (Spec.TaskTemplate.ForceUpdate ?? 0) + 1;
  const spec = { ...Spec, TaskTemplate: { ...Spec.TaskTemplate, ForceUpdate } };
  await call(manager, "POST", `/services/${name}/update?version=${Version.Index}`, spec);
}

/** Waits until at least `count` tasks of the service match, and returns those that do. */
export async function untilTasks(
  manager: TestDaemon,
  name: string,
  count: number,
  matches = ({ Status }: TaskJson): boolean => Status.State === "running",
): Promise<TaskJson[]> {
  let tasks: TaskJson[] = [];
  return await until(`${count} such tasks of ${name}`, waitTimeoutMs, async () => {
    tasks = await tasksOf(manager, name).catch(() => []);
    return tasks.filter(matches).length >= count && tasks.filter(matches);
  }).catch((error: unknown) => assert.fail(`${String(error)}; tasks: ${describeTasks(tasks)}`));
}

/** Removes a service, and waits until its tasks have ended. */
export async function removeService(manager: TestDaemon, name: string): Promise<void> {
  const { ID } = await serviceOf(manager, name);
  await call(manager, "DELETE", `/services/${name}`);
  await until(`the end of the tasks of ${name}`, waitTimeoutMs, async () =>
    (await getJson<TaskJson[]>(manager, "/tasks")).every(({ ServiceID }) => ServiceID !== ID),
  );
}

/** The request for a standalone container without a network. */
export function containerRequest(hostConfig: object = {}): object {
  const HostConfig = { NetworkMode: "none", ...hostConfig };
  return { Image: image, Cmd: ["sleep", "600"], StopSignal: "SIGKILL", HostConfig };
}
