import assert from "node:assert/strict";
import type { NodeInput } from "../../../../src/gen/skep/Node.ts";
import type { TaskState } from "../../../../src/gen/skep/TaskState.ts";
import type { UpdateState } from "../../../../src/gen/skep/UpdateState.ts";
import { upcomingImages } from "../../../../src/manager/common/upcoming-images.ts";
import { authorizeImageRead } from "../../../../src/platform/images/manager/image-catalog.ts";
import { aNode, aService, aServiceSpec, aTask } from "../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";

interface Given {
  readonly state?: UpdateState;
  readonly previous?: string;
  readonly constraints?: string[];
  readonly desiredState?: TaskState;
  readonly node?: NodeInput;
}

describe("the images that a node fetches ahead of its turn", () => {
  const rows: { name: string; given: Given; want: boolean }[] = [
    { name: "an update", given: {}, want: true },
    { name: "a rollback", given: { state: "ROLLBACK_STARTED" }, want: true },
    { name: "a paused update", given: { state: "UPDATE_PAUSED" }, want: false },
    { name: "an update of other settings", given: { previous: "app:2" }, want: false },
    { name: "a node that the service leaves", given: { constraints: ["node.id!=w"] }, want: false },
    { name: "a node whose task has ended", given: { desiredState: "SHUTDOWN" }, want: false },
    { name: "a paused node", given: { node: { spec: { availability: "PAUSE" } } }, want: false },
  ];
  for (const { name, given, want } of rows) {
    it(`${want ? "has" : "lacks"} the new image for ${name}`, () => {
      const {
        state = "UPDATING",
        previous = "app:1",
        constraints = [],
        desiredState = "RUNNING",
      } = given;
      const { store, seed } = createMemoryStore();
      const specOf = (image: string) =>
        aServiceSpec({
          task: { container: { image, registryAuth: "login" }, placement: { constraints } },
        });
      seed("node", aNode({ id: "w", role: "WORKER", description: { images: {} }, ...given.node }));
      seed(
        "service",
        aService({
          id: "s",
          spec: specOf("app:2"),
          previousSpec: specOf(previous),
          updateStatus: { state },
        }),
      );
      seed(
        "task",
        aTask({ serviceId: "s", nodeId: "w", desiredState, spec: specOf("app:1").task }),
      );
      const images = want ? [{ reference: "app:2", registryAuth: "login" }] : [];
      assert.deepEqual(upcomingImages(store.view(), "w"), images);
      const read = () => authorizeImageRead(store.view(), "w", "app:2");
      if (want) read();
      else assert.throws(read, { code: "PERMISSION_DENIED" });
    });
  }

  for (const [state, want] of [
    ["RELEASE_DEPLOYING", ["app:2"]],
    ["RELEASE_UNDOING", []],
  ] as const) {
    it(`has [${want}] for a service that waits in a release that is ${state}`, () => {
      const { store, seed } = createMemoryStore();
      const specOf = (image: string) => aServiceSpec({ task: { container: { image } } });
      seed("node", aNode({ id: "w", description: { images: {} } }));
      seed("service", aService({ id: "s", spec: specOf("app:1") }));
      seed("task", aTask({ serviceId: "s", nodeId: "w", spec: specOf("app:1").task }));
      const step = { serviceId: "s", image: "app:2", spec: specOf("app:2") };
      seed("release", { id: "shop/2", state, steps: [{ ...step, action: "STEP_UPDATE" }] });
      const found = upcomingImages(store.view(), "w").map(({ reference }) => reference);
      assert.deepEqual(found, want);
    });
  }
});
