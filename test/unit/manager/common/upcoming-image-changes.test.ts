import type { ReleaseStepInput } from "../../../../src/gen/skep/ReleaseStep.ts";
import {
  servicesWithImageChanges,
  upcomingImages,
} from "../../../../src/manager/common/upcoming-images.ts";
import { completeObject } from "../../../../src/store/object-codecs.ts";
import { aService, aServiceSpec, aTask } from "../../../support/fakes/builders.ts";
import { aHost, stateWith } from "../../../support/fakes/states.ts";
import { table } from "../../../support/tables.ts";

const running = (image: string) => aServiceSpec({ task: { container: { image } } });
const updating = aService({
  spec: running("web:2"),
  previousSpec: running("web:1"),
  updateStatus: { state: "UPDATING" },
});
const aRelease = (step: ReleaseStepInput = {}) =>
  completeObject("release", {
    id: "r",
    state: "RELEASE_DEPLOYING",
    steps: [
      {
        action: "STEP_UPDATE",
        serviceId: "service1",
        image: "web:2",
        spec: running("web:2"),
        ...step,
      },
    ],
  });

table("the upcoming images of a service change", servicesWithImageChanges, {
  "when its update begins": [
    { table: "service", kind: "update", object: updating, previous: aService() },
    ["service1"],
  ],
  "not while that goes on": [
    { table: "service", kind: "update", object: updating, previous: updating },
    [],
  ],
  "when it is removed meanwhile": [
    { table: "service", kind: "remove", object: updating },
    ["service1"],
  ],
  "when its release begins": [
    { table: "release", kind: "create", object: aRelease() },
    ["service1"],
  ],
  "not while the release goes on": [
    { table: "release", kind: "update", object: aRelease(), previous: aRelease() },
    [],
  ],
  "not when a release creates it": [
    { table: "release", kind: "create", object: aRelease({ action: "STEP_CREATE" }) },
    [],
  ],
});

table(
  "during a release a node fetches",
  (step: ReleaseStepInput) =>
    upcomingImages(
      stateWith({
        node: [aHost(1, { images: {} })],
        service: [aService()],
        task: [aTask()],
        release: [aRelease(step)],
      }),
      "node1",
    ),
  {
    "the next image of its service": [{}, [{ reference: "web:2", registryAuth: "" }]],
    "none of other services": [{ serviceId: "other" }, []],
    "none that it runs already": [{ image: "registry.test/web:1" }, []],
    "none for a spec without an image": [{ spec: {} }, []],
  },
);
