import assert from "node:assert/strict";
import { clientHeader } from "../../../src/api/wire/release.ts";
import { resolveHeader } from "../../../src/api/wire/resolve-header.ts";
import { ClusterError } from "../../../src/base/errors.ts";
import { withFollowedTag } from "../../../src/model/images/followed-tag.ts";
import type { RestRequest } from "../../../src/rest/http/request.ts";
import { pinTag } from "../../../src/rest/routes/images/pin-tag.ts";
import { serviceSpecJson } from "../../../src/rest/translate/services/service-spec.ts";
import { aService, aServiceSpec } from "../../support/fakes/builders.ts";
import { restBench } from "./support.ts";

const clients = {
  api: {},
  docker: { "user-agent": "Docker-Client/29.0.0" },
  skep: { [clientHeader]: "ann" },
  declining: { [clientHeader]: "ann", [resolveHeader]: "false" },
  asking: { [clientHeader]: "ann", [resolveHeader]: "true" },
};

// "~" marks a reference that follows its tag, and "!" a forced update. Tags have moved to the digest "new". The name
// "built" was made in the swarm, "gone" was but has lost its tag, and the registry of "down" fails.
const rows: [client: keyof typeof clients, stored: string, sent: string, want: string][] = [
  ["api", "", "a", "a:latest@new~"],
  ["api", "", "a:1@old", "a:1@old"],
  ["api", "", "down:1", "down:1"],
  ["skep", "", "a:1", "a:1"],
  ["docker", "a:1@old", "a:1", "a:1@new~ with a warning"],
  ["docker", "multiarch:1@old", "multiarch:1", "multiarch:1"],
  ["docker", "a:1@old~", "a:1@other!", "a:1@other"],
  ["docker", "a:1@old~", "a:1@old", "a:1@old~"],
  ["docker", "a:1", "a:1", "a:1"],
  ["docker", "a:1", "a:1!", "a:1@new~"],
  ["docker", "a:1@old", "a:1@old!", "a:1@old"],
  ["api", "a:1@old~", "a:1@old!", "a:1@new~ with a warning"],
  ["skep", "a:1@old~", "a:1@old!", "a:1@old~"],
  ["declining", "a:1@old~", "a:1@old!", "a:1@new~ with a warning"],
  ["declining", "a:1", "a:1!", "a:1"],
  ["asking", "a:1@old~", "a:1@old!", "a:1@new~ with a warning"],
  ["docker", "down:1@old", "down:1", "down:1@old~ with a warning"],
  ["docker", "down:1@old", "down:2", "down:2"],
  ["docker", "built:1@old", "built:1@old!", "built:1@new with a warning"],
  ["api", "built:1@old", "built:1@old!", "built:1@old"],
  ["docker", "built:released@old", "built:released@old!", "built:released@old"],
  ["docker", "gone:1@old", "gone:1@old!", "gone:1@old"],
];

async function pinned(client: keyof typeof clients, stored: string, sent: string) {
  const { backend } = restBench();
  const found = { digest: "new", mediaType: "", sizeBytes: 0, platforms: [] };
  const made = { ...found, isPushed: false, yieldsToRegistry: false, registryConflict: "" };
  const logins: unknown[] = [];
  backend.node.swarmImages.resolve = async (name) => {
    if (name.startsWith("multiarch"))
      throw new ClusterError("FAILED_PRECONDITION", "no single digest");
    return /^built|^gone.*@/.test(name) ? made : undefined;
  };
  backend.node.images.resolveDigest = async (name, login) => {
    logins.push(login);
    if (name.startsWith("down")) throw new ClusterError("FAILED_PRECONDITION", "a bad certificate");
    return found;
  };
  const specOf = (text: string, registryAuth = "") => {
    const container = {
      image: text.replace(/[~!]/, ""),
      followsTag: text.endsWith("~"),
      registryAuth,
    };
    return aServiceSpec({ task: { container, forceUpdate: Number(text.endsWith("!")) } });
  };
  const login = btoa(JSON.stringify({ username: "ann", password: "secret" }));
  const service = aService({
    spec: specOf(stored, login),
    isReleased: stored.includes("released"),
  });
  const request = { headers: clients[client], signal: new AbortController().signal } as RestRequest;
  const { spec, warnings } = await pinTag(
    request,
    backend,
    specOf(sent),
    stored ? service : undefined,
  );
  const { image, followsTag } = spec.task?.container ?? {};
  const text = `${image}${followsTag ? "~" : ""}${warnings.length > 0 ? " with a warning" : ""}`;
  return { text, logins, spec };
}

describe("the tag of a service's image", () => {
  for (const [client, stored, sent, want] of rows) {
    it(`is ${want} after ${stored || "nothing"}, if the client "${client}" sends ${sent}`, async () => {
      assert.equal((await pinned(client, stored, sent)).text, want);
    });
  }

  it("reads back as the client sent it, and keeps its digest when that is sent again", async () => {
    const { spec } = await pinned("api", "", "a");
    const image = serviceSpecJson(spec).TaskTemplate.ContainerSpec?.Image ?? "";
    const again = withFollowedTag(aServiceSpec({ task: { container: { image } } }), spec);
    assert.deepEqual([image, again.task?.container?.image], ["a", "a:latest@new"]);
  });

  it("is resolved with the stored login, which no other registry gets", async () => {
    assert.match(JSON.stringify((await pinned("api", "a.test/a", "a.test/b")).logins), /ann/);
    assert.deepEqual((await pinned("api", "a.test/a", "b.test/a")).logins, [undefined]);
  });
});
