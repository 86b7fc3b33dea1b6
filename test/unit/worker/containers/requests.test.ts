import assert from "node:assert/strict";
import { PassThrough } from "node:stream";
import { ClusterError } from "../../../../src/base/errors.ts";
import type { ContainerConfig } from "../../../../src/model/containers/container-config.ts";
import type { ContainerRuntime } from "../../../../src/runtime/container-runtime.ts";
import { connectInput } from "../../../../src/worker/containers/attach-session.ts";
import { resolveContainerSettings } from "../../../../src/worker/containers/create-container.ts";
import { initialEndpoints, planPorts } from "../../../../src/worker/containers/launch-network.ts";
import { type StopOptions, stopRequest } from "../../../../src/worker/containers/stop-request.ts";
import { settle } from "../../../support/fakes/fake-clock.ts";
import { aConfig } from "../../../support/fakes/standalone-fixtures.ts";
import { having, partOf, refused, table } from "../../../support/tables.ts";

const failing = (code: ClusterError["code"]) => () => {
  throw new ClusterError(code, "it failed");
};
const image = { config: { entrypoint: [], cmd: [], env: [], exposedPorts: [], volumes: [] } };
const runtime = partOf<ContainerRuntime>({
  remap: {},
  containerLogs: { withDefaults: (config) => config },
});
const paths = (length: number) => Array.from({ length }, (_, n) => `/m${n}`);
const endpoint = (network: string, mac = "") => ({ network, aliases: [], ip: "", mac });

table(
  "a new container on a node that remaps users",
  ([given, code = "NOT_FOUND"]: [Partial<ContainerConfig>, ClusterError["code"]?]) =>
    resolveContainerSettings("c1", aConfig(given), partOf(image), {
      runtime,
      networks: partOf({ find: failing(code) }),
    }).endpoints,
  {
    "may not share the host's network": [
      [{ networkMode: "host" }],
      refused(/host's network namespace/),
    ],
    "may with the host's users": [[{ networkMode: "host", hostOptions: { hostUsers: true } }], []],
    "may name a network that does not exist yet": [[{ networkMode: "later" }], [endpoint("later")]],
    "may have 500 mounts": [[{ networkMode: "later", volumes: paths(500) }], [endpoint("later")]],
    "may not have more, of whatever type": [
      [{ volumes: paths(500), tmpfs: { "/tmp": "" } }],
      refused(/the container has 501 mounts, and the limit is 500/),
    ],
    "may not name an ambiguous one": [
      [{ networkMode: "twin" }, "INVALID_ARGUMENT"],
      refused(/it failed/),
    ],
  },
);

table(
  "the first endpoints of a container",
  (given: Partial<ContainerConfig>) => initialEndpoints(aConfig(given)),
  {
    "are none in another container's network": [{ networkMode: "container:db" }, []],
    "are none if the request repeats the mode": [
      { networkMode: "host", endpoints: [endpoint("host")] },
      [],
    ],
    "take the settings for the default network": [
      { networkMode: "", endpoints: [endpoint("default", "02:00:00:00:00:01")] },
      [endpoint("bridge", "02:00:00:00:00:01")],
    ],
  },
);

table(
  "publishing all ports",
  (exposed: string) =>
    planPorts(
      aConfig({
        publishAllPorts: true,
        exposedPorts: [exposed],
        portBindings: [{ containerPort: 53, protocol: "tcp", hostIp: "", hostPort: 53 }],
      }),
    ),
  {
    "skips a bound one": ["53/tcp", having([{ hostPort: 53 }])],
    "adds its other protocol": [
      "53/udp",
      having([{ hostPort: 53 }, { protocol: "udp", hostPort: 0 }]),
    ],
  },
);

table(
  "the stop of a container",
  (given: StopOptions) => stopRequest(given, { stopSignal: "SIGQUIT", stopTimeoutMs: 5 }),
  {
    "follows its configuration": [{ signal: "" }, { signal: "SIGQUIT", graceMs: 5 }],
    "prefers the request": [
      { signal: "SIGINT", graceMs: 0 },
      { signal: "SIGINT", graceMs: 0 },
    ],
    "waits a day for a negative period": [
      { signal: "", graceMs: -1 },
      having({ graceMs: 86_400_000 }),
    ],
  },
);

table(
  "input that cannot be connected",
  (code: ClusterError["code"]) => {
    const stdin = new PassThrough();
    connectInput(stdin, failing(code));
    return stdin.readableFlowing;
  },
  {
    "is discarded if the program has exited": ["FAILED_PRECONDITION", true],
    "is an error otherwise": ["INTERNAL", refused(/it failed/)],
  },
);

describe("the input of a container", () => {
  it("ends when the client disconnects", async () => {
    const [stdin, input] = [new PassThrough(), new PassThrough()];
    connectInput(stdin, () => input);
    stdin.destroy();
    await settle();
    assert.equal(input.writableEnded, true);
  });
});
