import type { CreateReleaseRequestInput } from "../../../../../../src/gen/skep/CreateReleaseRequest.ts";
import type { HandChangeInput } from "../../../../../../src/gen/skep/HandChange.ts";
import type { Release, ReleaseInput } from "../../../../../../src/gen/skep/Release.ts";
import { withClientOverrides } from "../../../../../../src/platform/deploys/manager/releases/client-overrides.ts";
import {
  type Content,
  contentOf,
} from "../../../../../../src/platform/deploys/manager/releases/content.ts";
import { carriedChanges } from "../../../../../../src/platform/deploys/manager/releases/manual-changes.ts";
import { aNamedService } from "../../../../../support/fakes/states.ts";
import { having, partOf, refused, table } from "../../../../../support/tables.ts";
import { aRelease, aRequest, aStep, deployed, ofStack } from "./shop-releases.ts";

const good = (number: number, given: ReleaseInput = {}) =>
  aRelease(number, { ...deployed, files: [{ id: `v${number}` }], ...given });

table(
  "the release to which a rollback returns",
  (releases: Release[]) => contentOf(aRequest({ isRollback: true }), releases),
  {
    "is the one before": [[good(3), good(2), good(1)], having({ rollbackTo: 2, origin: null })],
    "lies before the target of the last rollback": [
      [good(4, { rollbackTo: 2 }), good(3), good(2), good(1)],
      having({ rollbackTo: 1 }),
    ],
    "is named after the original if it is a rollback itself": [
      [good(5), good(4, { rollbackTo: 2 })],
      having({ rollbackTo: 2 }),
    ],
    "does not exist without releases": [[], refused(/has no releases/)],
    "does not exist if all have failed": [
      [good(1, { state: "RELEASE_FAILED", steps: [{ isNotBack: true }] })],
      refused(/keeps no good release/),
    ],
  },
);

const secrets = ["a", "b"].map((name) => ({
  secretId: `old-${name}`,
  secretName: name,
  file: { name },
}));
const using = (name: string, image = "app:1") =>
  aStep(aNamedService(name, { task: { container: { image, secrets } } }), {
    image,
    buildKey: "key",
  });
const earlier = good(1, {
  steps: [using("shop_web"), using("shop_db")],
  files: ["a", "b"].map((name) => ({ table: "secret", name, id: `old-${name}` })),
});

table(
  "a rollback with today's variables",
  (given: CreateReleaseRequestInput) => {
    const request = aRequest({ isRollback: true, rollbackTo: 1, origin: { inputs: {} }, ...given });
    return withClientOverrides(contentOf(request, [earlier]), request);
  },
  {
    "forgets the build key of an image that changes": [
      { services: [using("shop_db", "app:2")] },
      having({ services: [{ buildKey: "key" }, { buildKey: "" }] }),
    ],
    "replaces only the given secret": [
      { services: [using("shop_web")], secrets: [ofStack("b")] },
      having({
        files: [{ id: "old-a" }, { spec: ofStack("b") }],
        services: [
          {
            buildKey: "key",
            spec: { task: { container: { secrets: [{ secretId: "old-a" }, { secretId: "" }] } } },
          },
          {},
        ],
      }),
    ],
    "refuses a secret of another stack": [
      { secrets: [ofStack("b", "blog")] },
      refused(/b lacks the label of stack shop/),
    ],
  },
);

table(
  "the content of a deploy",
  (given: CreateReleaseRequestInput) => contentOf(aRequest(given), []),
  {
    "has at most 1,000 objects of a kind": [
      { secrets: Array.from({ length: 1_001 }, () => ({})) },
      refused(/1000 secrets at most/),
    ],
    "has only known conditions": [
      {
        services: [
          using("shop_db"),
          { ...using("shop_web"), dependsOn: [{ service: "shop_db", condition: "soon" }] },
        ],
      },
      refused(/"soon" is not one of/),
    ],
  },
);

const change = (name: string, given: HandChangeInput = {}) => ({
  kind: "secret",
  name,
  fields: ["Data"],
  ...given,
});
const fifty = Array.from({ length: 50 }, (_, at) => `s${at}`);

table(
  "the changes by hand that a new release takes over",
  ([ofGood, ofFailed = []]: [HandChangeInput[], HandChangeInput[]?]) =>
    carriedChanges(
      [
        good(2, { state: "RELEASE_FAILED", byHand: { changes: ofFailed } }),
        good(1, { byHand: { changes: ofGood } }),
      ],
      aRequest({ keptServices: ["kept"] }),
      partOf<Content>({ files: [{ name: "defined" }] }),
    ).byHand?.changes.map(({ name }) => name),
  {
    "are those of secrets that it does not define": [[[change("defined"), change("a")]], ["a"]],
    "are those of services that it leaves alone": [
      [["kept", "web"].map((name) => change(name, { kind: "service" }))],
      ["kept"],
    ],
    "count once after a failed release": [
      [[change("a")], [change("a", { isCarried: true }), change("b")]],
      ["a", "b"],
    ],
    "are the latest fifty": [[["old", ...fifty].map((name) => change(name))], fifty],
  },
);
