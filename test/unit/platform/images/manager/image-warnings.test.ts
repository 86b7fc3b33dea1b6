import type { ContainerSpecInput } from "../../../../../src/gen/skep/ContainerSpec.ts";
import type { Node } from "../../../../../src/gen/skep/Node.ts";
import type { ServiceSpecInput } from "../../../../../src/gen/skep/ServiceSpec.ts";
import type { TaskInput } from "../../../../../src/gen/skep/Task.ts";
import { ClusterImageInventory } from "../../../../../src/platform/images/manager/image-inventory.ts";
import { withUnmountedVolumeNote } from "../../../../../src/platform/images/manager/unmounted-volumes.ts";
import { imageAndPortWarnings } from "../../../../../src/platform/wiring/manager/control/service-notes.ts";
import { aNode, aTask } from "../../../../support/fakes/builders.ts";
import { aHost, aNamedService, stateWith } from "../../../../support/fakes/states.ts";
import { having, table } from "../../../../support/tables.ts";
import { copied, made, node } from "./nodes.ts";

const images = {
  images: [
    { id: "sha256:a", tags: [{ name: "db:1", kind: "TAG_PULLED" as const }], volumes: ["/data"] },
  ],
};
const contextOf = (nodes = [aHost(1, { images })]) => ({
  view: stateWith({ node: nodes }),
  imageInventory: new ClusterImageInventory(),
  nowMs: 0,
});
const runs = (given: ContainerSpecInput = {}) => ({
  task: { container: { image: "db:1", ...given } },
});
const ofProject = runs({ labels: { "com.docker.compose.service": "db" } });
const [lost, built] = [having([/because the image has a VOLUME/]), runs({ image: "app:1" })];
const builders = [node("w1", [made("b", 1)])];

table(
  "the warnings about the image of a service",
  ([spec, nodes, previousSpec = null]: [
    ServiceSpecInput,
    (Node[] | undefined)?,
    (ServiceSpecInput | null)?,
  ]) => imageAndPortWarnings(contextOf(nodes), aNamedService("shop_db", spec, { previousSpec })),
  {
    "name a VOLUME without a mount": [[runs()], lost],
    "find the image by its id": [[runs({ image: "other:1@sha256:a" })], lost],
    "spare a job": [[{ ...runs(), replicatedJob: {} }], []],
    "spare an update that replaces no task": [[runs(), undefined, runs()], []],
    "spare a mount whose path is a template": [
      [runs({ mounts: [{ target: "/{{.Service.Name}}" }] })],
      [],
    ],
    "spare a project, whose data is kept": [[ofProject], []],
    "pass over a node that has not reported": [
      [ofProject, [aHost(2, { images }), aNode({ description: null })]],
      [],
    ],
    "name that worker only once": [[built, builders, built], []],
    "tell that a worker has made it": [
      [built, builders],
      having([/is the one that was made on worker w1/]),
    ],
    "name the worker that has only a copy": [
      [built, [node("w1", [copied("b", 1)])]],
      having([/was copied to worker w1/]),
    ],
  },
);

const silent = having({ message: "" });

table(
  "the note on a task with an unmounted VOLUME",
  (given: TaskInput) =>
    withUnmountedVolumeNote(contextOf(), aTask({ spec: runs().task, ...given })).status,
  {
    "is no error without a start time": [
      { status: { state: "RUNNING" } },
      having({ message: /is lost/, err: "" }),
    ],
    "hides no error": [
      { status: { state: "RUNNING", err: "unhealthy" } },
      having({ err: "unhealthy" }),
    ],
    "waits until it runs": [{ status: { state: "PREPARING" } }, silent],
    "needs its node": [{ nodeId: "gone" }, silent],
  },
);
