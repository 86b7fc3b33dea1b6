import type { CreateReleaseRequest } from "../../../../src/gen/skep/CreateReleaseRequest.ts";
import { contentOf } from "../../../../src/platform/manager/releases/content.ts";
import { withUntouched } from "../../../../src/platform/manager/releases/untouched.ts";
import { completeObject } from "../../../../src/store/object-codecs.ts";
import { aNamedService, stateWith } from "../../../support/fakes/states.ts";
import { accepted, having, type Parts, partOf, refused, table } from "../../../support/tables.ts";

const specOf = (name: string) => aNamedService(name).spec;
const requestWith = (given: Parts<CreateReleaseRequest>) =>
  partOf<CreateReleaseRequest>({
    stack: "shop",
    origin: null,
    services: [],
    keptServices: [],
    networks: [],
    secrets: [],
    configs: [],
    ...given,
  });

table(
  "a service that a deploy leaves as it runs",
  ([name, image]: [string, string]) =>
    withUntouched(
      stateWith({ service: [aNamedService(name)] }),
      requestWith({ untouchedServices: [name] }),
      completeObject("release", { steps: [{ name, image, buildKey: "key" }] }),
    ).services,
  {
    "keeps the key of its build": [
      ["shop_db", "registry.test/web:1"],
      having([{ buildKey: "key" }]),
    ],
    "loses it with another image": [["shop_db", "other"], having([{ buildKey: "" }])],
    "is never that of another stack": [["blog_db", ""], []],
  },
);

table(
  "the services of a release",
  (names: string[]) =>
    contentOf(
      requestWith({ services: names.map((name) => ({ spec: specOf(name), dependsOn: [] })) }),
      [],
    ),
  {
    "have their own names": [["shop_a", "shop_b"], accepted],
    "differ by more than case": [["shop_a", "shop_A"], refused(/defined twice/)],
    "belong to its stack": [["blog_a"], refused(/lacks the label/)],
  },
);
