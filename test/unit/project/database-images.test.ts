import { must } from "../../../src/base/assert.ts";
import { ApiClient } from "../../../src/client/connection/client.ts";
import { resolveImages } from "../../../src/operations/plan/look-up-images.ts";
import { draftSpecs } from "../../../src/project/plan/check-project.ts";
import {
  heldImageLines,
  withRequestedUpgrades,
} from "../../../src/project/plan/database-images.ts";
import { imageChoices, imageOf } from "../../../src/project/plan/resolve-images.ts";
import { readStack } from "../../../src/project/semantics/read-stack.ts";
import { aSession } from "../../support/fakes/session.ts";
import { asyncTable, having } from "../../support/tables.ts";

const [old, moved] = ["redis:7@sha256:1", "redis:7@sha256:2"];
const defaults = {
  image: "redis:7",
  keys: "",
  running: old,
  named: [] as string[],
  isSame: false,
  isRegistryDown: false,
};

// The last deploy's file named redis:7.
async function plan(given: Partial<typeof defaults>) {
  const { image, keys, running, named, isSame, isRegistryDown } = { ...defaults, ...given };
  const text = `services: {db: {image: "${image}", ${keys}}}`;
  const written = readStack(
    [{ file: "f", text }],
    "/p",
    () => undefined,
    { readBytes: () => undefined },
    "up",
  ).model;
  const model = withRequestedUpgrades("s", written, named);
  const spec = must(draftSpecs("s", model)[0], "the spec");
  const Spec = {
    ...spec,
    Labels: { "com.docker.stack.image": "redis:7" },
    TaskTemplate: { ...spec.TaskTemplate, ContainerSpec: { Image: running } },
  };
  const client = new ApiClient("unix:///does/not/exist");
  client.get = async <T>() => {
    if (isRegistryDown) throw new Error("no answer");
    return { Descriptor: { digest: "sha256:2" }, Platforms: [], IsSameImage: [isSame] } as T;
  };
  const { specs, heldImages, uncheckedImages } = await resolveImages(
    aSession({ client, warn() {} }),
    [spec],
    [{ Spec }],
    imageChoices("s", model, "always"),
  );
  return [
    ...specs.map(imageOf),
    ...heldImageLines("s", model, heldImages, { projectName: "s" }),
    ...uncheckedImages.map(() => "unchecked"),
  ];
}

const held = having([old, /redis:7 has a newer one; `skep deploy -p s db` upgrades it/]);
const optOut = "labels: {skep.database: 'false'}";

asyncTable("the image of a database", plan, {
  "stays when its tag moves": [{}, held],
  "stays as a dependency": [{ named: ["web"] }, held],
  "stays under another spelling": [{ image: "library/redis:7" }, held],
  "stays without a registry": [{ isRegistryDown: true }, [old]],
  "stays if it was set by hand": [
    { running: "redis:8@sha256:3" },
    having(["redis:8@sha256:3", /set by hand/]),
  ],
  "stays when the file catches up": [
    { image: "redis:8", running: "redis:8@sha256:3" },
    having(["redis:8@sha256:3", /newer/]),
  ],
  "stays without a digest": [{ running: "redis:7" }, having(["redis:7", /pins it/])],
  "gets no note if it is the newest": [{ running: moved }, [moved]],
  "gets no note if the nodes would run the same": [{ isSame: true }, [old]],
  "stays then also if it is named": [{ isSame: true, named: ["db"] }, [old]],
  "changes with the file": [{ image: "redis:8" }, ["redis:8@sha256:2"]],
  "changes to the file's digest": [{ image: moved, isRegistryDown: true }, [moved]],
  "changes if it is named": [{ named: ["db"] }, [moved]],
  "changes if it is named in full": [{ named: ["s_db"] }, [moved]],
  "changes by its policy": [{ keys: "pull_policy: always" }, [moved]],
  "stays by its policy": [{ keys: "pull_policy: missing", named: ["db"] }, [old]],
  "changes if its label opts out": [{ keys: optOut }, [moved]],
  "needs the registry if it is named": [
    { named: ["db"], isRegistryDown: true },
    [old, "unchecked"],
  ],
});
