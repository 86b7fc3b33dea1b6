import assert from "node:assert/strict";
import type { ServiceJson, ServiceSpecJson } from "../../../src/api/wire/service.ts";
import { ApiClient } from "../../../src/client/connection/client.ts";
import { resolveImages } from "../../../src/operations/plan/look-up-images.ts";
import { imageChoices } from "../../../src/project/plan/resolve-images.ts";
import type { StackModel } from "../../../src/project/schema/stack-model.ts";
import { aSession } from "../../support/fakes/session.ts";

function aSpec(name: string, image: string): ServiceSpecJson {
  return {
    Name: name,
    Labels: {},
    TaskTemplate: { ContainerSpec: { Image: image } },
  } as ServiceSpecJson;
}

function aRegistry() {
  const asked: string[] = [];
  const warnings: string[] = [];
  const client = new ApiClient("unix:///does/not/exist");
  // A registry that returns a new digest for each request, and has no image "gone".
  client.get = async <T>(path: string): Promise<T> => {
    asked.push(path);
    if (path.includes("gone")) throw new Error("not found");
    return {
      Descriptor: { digest: `sha256:${asked.length}` },
      Platforms: [{ os: "linux", architecture: "amd64" }],
    } as T;
  };
  const session = aSession({ client, warn: (text) => void warnings.push(text) });
  return { session, asked, warnings };
}

describe("images of a stack", () => {
  it("are resolved once, so that services with the same image get the same digest", async () => {
    const { session, asked, warnings } = aRegistry();
    const specs = [
      aSpec("a", "i:1"),
      aSpec("b", "i:1"),
      aSpec("c", "gone:1"),
      aSpec("d", "gone:1"),
    ];
    const { specs: got } = await resolveImages(session, specs, [], "always");
    assert.deepEqual(
      got.map(({ TaskTemplate }) => TaskTemplate.ContainerSpec?.Image),
      ["i:1@sha256:1", "i:1@sha256:1", "gone:1", "gone:1"],
    );
    assert.deepEqual(got[1]?.TaskTemplate.Placement?.Platforms, [
      { OS: "linux", Architecture: "amd64" },
    ]);
    assert.deepEqual(asked, ["/distribution/i:1/json", "/distribution/gone:1/json"]);
    assert.equal(warnings.length, 1);
  });

  for (const [named, running, want] of [
    ["i:1", "i:1@sha256:0", "i:1@sha256:0"],
    ["i:2", "i:1@sha256:0", "i:2@sha256:1"],
    ["i:1", "i:2@sha256:0", "i:1@sha256:1"],
  ] as const) {
    it(`resolve the editor's ${named} to ${want} while ${running} runs`, async () => {
      const Spec: ServiceSpecJson = {
        ...aSpec("a", running),
        Labels: { "com.docker.stack.image": "i:1" },
      };
      const {
        specs: [got],
      } = await resolveImages(
        aRegistry().session,
        [aSpec("a", named)],
        [{ Spec } as ServiceJson],
        "edited",
      );
      assert.equal(got?.TaskTemplate.ContainerSpec?.Image, want);
    });
  }

  for (const [named, running, want] of [
    ["i", "i:latest@sha256:1", "i:latest@sha256:1"],
    ["docker.io/library/i:2", "i:2@sha256:1", "i:2@sha256:1"],
    ["i", "i:latest@sha256:0", "i@sha256:1"],
    ["i", "other@sha256:1", "i@sha256:1"],
  ] as const) {
    it(`resolve ${named} to ${want} while ${running} runs`, async () => {
      const Spec = { ...aSpec("a", running), Labels: { "com.docker.stack.image": named } };
      const service = {
        ID: "",
        Version: { Index: 1 },
        CreatedAt: "",
        UpdatedAt: "",
        Endpoint: {},
        Spec,
      };
      const {
        specs: [got],
      } = await resolveImages(aRegistry().session, [aSpec("a", named)], [service], "always");
      assert.equal(got?.TaskTemplate.ContainerSpec?.Image, want);
    });
  }
});

describe("an image in the console's editor", () => {
  const model = { services: [], networks: {}, volumes: {}, secrets: {}, configs: {} } as StackModel;
  for (const [named, running, want] of [
    ["i:1", "i:1", "edited"],
    ["i:1", "i:2", "always"],
    ["postgres:16", "postgres:17", "held"],
  ] as const)
    it(`is chosen as "${want}" for ${named} while ${running} runs`, () => {
      const present = { Spec: aSpec("a", running) } as ServiceJson;
      assert.equal(imageChoices("s", model, "edited")(aSpec("a", named), present), want);
    });
});
