import type { ReleaseInput } from "../../../../../../src/gen/skep/Release.ts";
import {
  findRelease,
  pruneReleases,
} from "../../../../../../src/platform/deploys/manager/releases/retention.ts";
import { aCluster } from "../../../../../support/fakes/builders.ts";
import {
  aNamedService,
  aRoutedService,
  type State,
  stateWith,
} from "../../../../../support/fakes/states.ts";
import { refused, table } from "../../../../../support/tables.ts";
import { aRelease, deployed, ofStack } from "./shop-releases.ts";

const key = { id: "k", spec: ofStack("key") };
const fileIn = (kind: string) => ({ files: [{ table: kind, name: "key", id: "k" }] });
const repository = { cluster: [aCluster({ repository: { spec: { passwordSecret: "key" } } })] };

table(
  "a file of a release that is dropped",
  ([kind, given, later]: ["secret" | "config", State, ReleaseInput?]) => {
    const kept = Array.from({ length: 10 }, (_, at) => aRelease(at + 2, { ...deployed, ...later }));
    const tx = stateWith({
      [kind]: [key],
      release: [aRelease(1, { ...deployed, ...fileIn(kind) }), ...kept],
      ...given,
    });
    pruneReleases(tx, "shop");
    return tx.get(kind, "k") ? "stays" : "gone";
  },
  {
    "is removed": [["secret", {}], "gone"],
    "may be gone already": [["secret", { secret: [] }], "gone"],
    "stays if another stack owns it": [
      ["secret", { secret: [{ ...key, spec: ofStack("key", "blog") }] }],
      "stays",
    ],
    "stays for a kept release": [["secret", {}, fileIn("secret")], "stays"],
    "stays for a service": [
      [
        "secret",
        {
          service: [
            aNamedService("web", {
              task: { container: { secrets: [{ secretId: "k", secretName: "key" }] } },
            }),
          ],
        },
      ],
      "stays",
    ],
    "stays for a route": [
      ["config", { service: [aRoutedService("web", "a.test:80,error-page=key")] }],
      "stays",
    ],
    "stays for the repository": [["secret", repository], "stays"],
    "is removed if it is a config with the name of the repository's secret": [
      ["config", repository],
      "gone",
    ],
  },
);

table(
  "a release that is asked for by its number",
  (numbers: number[]) =>
    findRelease(
      numbers.map((one) => aRelease(one)),
      "shop",
      2,
    ).id,
  {
    "is found": [[3, 2], "shop/2"],
    "may have been dropped": [[4, 3], refused(/no longer kept; the kept ones are 3, 4$/)],
    "may not exist yet": [[1], refused(/does not exist/)],
    "may be of a stack without releases": [[], refused(/stack shop has no releases/)],
  },
);
