import assert from "node:assert/strict";
import type { AutoscaleChangeJson } from "../../../src/api/wire/autoscale.ts";
import { serviceOf } from "../cluster/test-cluster.ts";
import type { TestDaemon } from "../cluster/test-daemon.ts";
import { until } from "../until.ts";

export const image = "sleeper:1";
export const waitMs = 90_000;

export async function createAutoscaled(
  daemon: TestDaemon,
  Name: string,
  policy: string,
  Replicas: number,
  script = "sleep 600",
): Promise<void> {
  const { status, body } = await daemon.api("POST", "/services/create", {
    Name,
    Labels: { "skep.autoscale": policy },
    Mode: { Replicated: { Replicas } },
    TaskTemplate: {
      ContainerSpec: { Image: image, Command: ["/bin/sh", "-c", script], StopSignal: "SIGKILL" },
      Resources: { Limits: { NanoCPUs: 0.05e9 } },
    },
  });
  assert.equal(status, 201, JSON.stringify(body));
}

/** Waits for the first change of replicas that the autoscaler makes. */
export async function changeOf(daemon: TestDaemon, name: string): Promise<AutoscaleChangeJson> {
  return await until(
    `a change of ${name}`,
    waitMs,
    async () => (await serviceOf(daemon, name)).Autoscale?.Changes[0],
    250,
  );
}
