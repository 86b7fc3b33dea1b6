import assert from "node:assert/strict";
import { containerFields } from "../../../src/api/fields/container-fields.ts";
import { parseMount } from "../../../src/cli/input/items.ts";
import { validateServiceSpec } from "../../../src/model/validate/service.ts";
import { readStack } from "../../../src/project/semantics/read-stack.ts";
import { admitFields } from "../../../src/rest/translate/fields/admit-fields.ts";
import { readServiceSpec } from "../../../src/rest/translate/services/service-spec.ts";

const mount = { Type: "image", Source: "assets:1", Target: "/x" };
const text = "services: {a: {image: web, volumes: [{type: image, source: assets, target: /x}]}}";

describe("a mount of type image is refused, with a way out", () => {
  const ways: Record<string, () => unknown> = {
    "in --mount": () => parseMount("type=image,source=assets:1,target=/x,image-subpath=a"),
    "in a service": () => {
      const ContainerSpec = { Image: "web", Mounts: [mount] };
      validateServiceSpec(readServiceSpec({ Name: "a", TaskTemplate: { ContainerSpec } }));
    },
    "in a container, with a subpath": () =>
      admitFields(containerFields, {
        HostConfig: { Mounts: [{ ...mount, ImageOptions: { Subpath: "a" } }] },
      }),
    "in a compose file": () =>
      readStack([{ file: "f.yml", text }], "/p", () => undefined, {
        readBytes: () => undefined,
      }).problems.check(),
  };
  for (const [name, run] of Object.entries(ways))
    it(name, () => assert.throws(run, /not supported.*COPY --from=IMAGE/s));
});
