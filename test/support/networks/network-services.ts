import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import { addressOf } from "../../../src/base/ip.ts";
import type { TaskContainer, TestCluster } from "../cluster/test-cluster.ts";

/** A running task with its addresses by the names of its networks. */
export interface NetworkTask extends TaskContainer {
  readonly addresses: Readonly<Record<string, string>>;
}

/** Creates an attachable overlay network with these options of the driver. */
export async function createOverlay(
  { first }: TestCluster,
  name: string,
  options: Readonly<Record<string, string>> = {},
): Promise<void> {
  const request = { Name: name, Driver: "overlay", Attachable: true, Options: options };
  const { status, body } = await first.api("POST", "/networks/create", request);
  assert.equal(status, 201, JSON.stringify(body));
}

/** Creates a service of the image "skep-web:1" with a task on each node, which is not restarted. */
export async function createGlobalWeb(
  { first }: TestCluster,
  name: string,
  networks: readonly string[],
): Promise<void> {
  const { status, body } = await first.api("POST", "/services/create", {
    Name: name,
    Mode: { Global: {} },
    TaskTemplate: {
      ContainerSpec: { Image: "skep-web:1", Healthcheck: { Test: ["NONE"] }, StopGracePeriod: 1e8 },
      Networks: networks.map((Target) => ({ Target })),
      RestartPolicy: { Condition: "none" },
    },
  });
  assert.equal(status, 201, JSON.stringify(body));
}

/** Waits for the tasks of a service, by default one per node, and returns them in the order of the nodes. */
export async function networkTasks(
  cluster: TestCluster,
  service: string,
  count = cluster.members.length,
  daemons = cluster.members,
): Promise<NetworkTask[]> {
  const tasks = await cluster.converged(service, count, { timeoutMs: 60_000 });
  return (await cluster.containersOf(service, daemons)).map((container) => {
    const task = must(
      tasks.find(({ ID }) => ID === container.taskId),
      "the container's task",
    );
    const entries = (task.NetworksAttachments ?? []).map(({ Network, Addresses }) => [
      Network.Spec.Name,
      addressOf(Addresses?.[0] ?? ""),
    ]);
    return { ...container, addresses: Object.fromEntries(entries) };
  });
}
