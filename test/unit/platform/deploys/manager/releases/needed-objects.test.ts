import type { NetworkSpecInput } from "../../../../../../src/gen/skep/NetworkSpec.ts";
import type { ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import {
  type Content,
  contentOf,
} from "../../../../../../src/platform/deploys/manager/releases/content.ts";
import {
  checkOwner,
  encryptionWarnings,
  putObjects,
  withObjectIds,
} from "../../../../../../src/platform/deploys/manager/releases/put-objects.ts";
import { releaseWrites } from "../../../../../../src/platform/wiring/manager/control/release-writes.ts";
import { aNetwork, aServiceSpec } from "../../../../../support/fakes/builders.ts";
import { aNamedService, type State, stateWith } from "../../../../../support/fakes/states.ts";
import { accepted, having, refused, table } from "../../../../../support/tables.ts";
import { aRelease, aRequest, aStep, ofStack } from "./shop-releases.ts";

const netSpec = (stack: string, options = {}) => ({
  ...ofStack("net", stack),
  driver: { name: "overlay", options },
});
const encrypted = { encrypted: "" };
const contentWith = (spec: ServiceSpecInput, networks: NetworkSpecInput[] = []) =>
  contentOf(aRequest({ services: [aStep(aNamedService("shop_web", spec))], networks }), []);
const page = [{ id: "p", spec: ofStack("page") }];
const withPage = contentWith({
  annotations: { labels: { "skep.routes": "a.test:80,error-page=page" } },
});

table(
  "the objects of a release",
  ([content, given]: [Content, State]) =>
    putObjects(stateWith(given), content, {
      stack: "shop",
      writes: releaseWrites(),
      nowMs: 0,
      idOf: (key) => key,
    }),
  {
    "include the stack's config that a route names": [
      [withPage, { config: page, secret: page }],
      having({ files: [{ table: "config", id: "p", outcome: "unchanged" }] }),
    ],
    "include no config of another stack": [
      [withPage, { config: [{ id: "p", spec: ofStack("page", "blog") }] }],
      having({ files: [] }),
    ],
    "include no network for the host's": [
      [
        contentWith({ task: { networks: [{ target: "host" }] } }),
        { network: [aNetwork({ id: "host1" })] },
      ],
      having({ networks: [] }),
    ],
    "may name a version that was removed": [
      [{ ...withPage, files: [{ table: "secret", name: "key", id: "gone" }] }, {}],
      having({ files: [{ id: "gone", outcome: "unchanged" }] }),
    ],
    "cannot encrypt the network of another stack": [
      [
        contentWith({}, [netSpec("shop", encrypted)]),
        { network: [aNetwork({ spec: netSpec("blog") })] },
      ],
      refused(/does not belong to the stack shop/),
    ],
  },
);

table(
  "a rollback with an encrypted network",
  (options: object) =>
    encryptionWarnings(
      stateWith({ network: [aNetwork({ spec: netSpec("shop", encrypted) })] }),
      contentWith({}, [netSpec("shop", options)]),
    ),
  {
    "warns if it was plain then": [{}, ["network net stays encrypted"]],
    "is silent if it was encrypted then": [encrypted, []],
  },
);

table(
  "the version of a secret in a spec",
  ([kind, hasRun]: [string, boolean]) => {
    const view = stateWith({
      secret: [
        { id: "old", spec: ofStack("key"), superseded: { seconds: 1 } },
        { id: "current", spec: ofStack("key") },
      ],
    });
    const spec = aServiceSpec({
      task: { container: { secrets: [{ secretId: "old", secretName: "key" }] } },
    });
    return withObjectIds(
      view,
      spec,
      aRelease(1, { files: [{ table: kind, name: "key", id: "own" }] }),
      hasRun,
    ).task?.container?.secrets[0]?.secretId;
  },
  {
    "is that of the release": [["secret", false], "own"],
    "stays if the spec has run": [["secret", true], "old"],
    "is the current one if the release has only a config of that name": [
      ["config", true],
      "current",
    ],
  },
);

table(
  "a name that exists",
  ([noun, stack]: [string, string]) => checkOwner("shop", noun, ofStack("x", stack)),
  {
    "may be the stack's own": [["service", "shop"], accepted],
    "is refused for a service without a stack": [
      ["service", ""],
      refused(/belongs to no stack; remove it/),
    ],
    "is refused for a secret of another stack": [
      ["secret", "blog"],
      refused(/the stack blog; declare it as external/),
    ],
  },
);

table(
  "a network in the spec of a release",
  (target: string) =>
    withObjectIds(
      stateWith({ network: [aNetwork({ id: "host1" })] }),
      aServiceSpec({ task: { networks: [{ target }] } }),
      aRelease(1),
      false,
    ).task?.networks[0]?.target,
  {
    "gets its id": ["backend", "host1"],
    "stays the host's, although an id begins with that word": ["host", "host"],
  },
);
