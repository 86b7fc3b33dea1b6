import assert from "node:assert/strict";
import type { ServiceSpecJson } from "../../../src/api/wire/service.ts";
import { serviceOf } from "./test-cluster.ts";
import type { TestDaemon } from "./test-daemon.ts";

/** The image that the cluster must have for these services. */
export const scriptImage = { tag: "skep-script:1" };

/** Creates a service that runs a shell script on workers, and stops without delay. */
export async function createScriptService(
  daemon: TestDaemon,
  name: string,
  script: string,
  more: Partial<ServiceSpecJson> = {},
): Promise<void> {
  const TaskTemplate = {
    ContainerSpec: {
      Image: scriptImage.tag,
      Command: ["sh", "-c", script],
      Hostname: "slot{{.Task.Slot}}",
      StopSignal: "SIGKILL",
    },
    Placement: { Constraints: ["node.role==worker"] },
    RestartPolicy: { Delay: 600e9 },
  };
  const { status, body } = await daemon.api("POST", "/services/create", {
    Name: name,
    TaskTemplate,
    ...more,
  });
  assert.equal(status, 201, JSON.stringify(body));
}

/** Starts an update that sets the variable VERSION. */
export async function setVersion(daemon: TestDaemon, name: string, version: string): Promise<void> {
  const { Spec, Version } = await serviceOf(daemon, name);
  Spec.TaskTemplate.ContainerSpec = {
    ...Spec.TaskTemplate.ContainerSpec,
    Env: [`VERSION=${version}`],
  };
  const { status, body } = await daemon.api(
    "POST",
    `/services/${name}/update?version=${Version.Index}`,
    Spec,
  );
  assert.equal(status, 200, JSON.stringify(body));
}
