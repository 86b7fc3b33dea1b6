import type { CreateReleaseRequest } from "../../../../../../src/gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../../../../../src/gen/skep/Release.ts";
import { admitOlderBuilds } from "../../../../../../src/platform/manager/stacks/variables/older-versions/clients.ts";
import { partOf, refused, table } from "../../../../../support/tables.ts";

const builds = { secretVersions: { KEY: "1" }, services: [] };
const releases = [
  partOf<Release>({
    state: "RELEASE_DEPLOYED",
    origin: { inputs: { builds } },
    steps: [{ image: "present" }],
  }),
  partOf<Release>({ state: "RELEASE_DEPLOYED", steps: [{ image: "former" }] }),
];

table(
  "after the change of a build secret,",
  ([image, isOlder]: [string, boolean]) =>
    admitOlderBuilds(
      partOf<CreateReleaseRequest>({
        origin: { inputs: isOlder ? {} : { builds } },
        services: [{ buildKey: "k", spec: { task: { container: { image } } } }],
      }),
      releases,
    ).join(),
  {
    "an older client cannot return to the former image": [
      ["former", true],
      refused(/former build secret/),
    ],
    "it is warned of a new one": [["new", true], /--no-cache/],
    "it may keep the present one": [["present", true], ""],
    "today's client may revert": [["former", false], ""],
  },
);
