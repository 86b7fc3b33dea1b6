import type { ReleaseJson } from "../../../../src/api/wire/release.ts";
import { chooseServices } from "../../../../src/project/plan/choose-services.ts";
import { withPullPeriods } from "../../../../src/project/plan/moved-tags.ts";
import { upNotes } from "../../../../src/project/plan/present-services.ts";
import type { StackFile } from "../../../../src/project/schema/stack-model.ts";
import { toolModel } from "../../../../src/project/semantics/tool-model.ts";
import { having, partOf, refused, table } from "../../../support/tables.ts";
import { deployed, readUp } from "./read-up.ts";

const [shared, copied] = [
  { name: "s_key", external: true },
  { name: "s_0-run", labels: { "io.skep.temporary": "run" } },
];

table(
  "a secret of a one-off task",
  ([key, secrets, target = "key"]: [StackFile, string[], string?]) =>
    toolModel(
      "s",
      partOf({ secrets: { key } }),
      partOf({ name: "a", fields: { secrets: [{ source: "key", target }] } }),
      { secrets, configs: [] },
      "run",
    ).secrets["key"],
  {
    "is the one that the services have": [[{}, ["s_key"]], shared],
    "is its own if the cluster has none": [[{}, []], copied],
    "is its own if it has the project's files": [[{}, ["s_key"], "files:/app"], copied],
    "stays external": [[shared, []], shared],
  },
);

table(
  "a deploy of one service",
  ([keys, name = "a"]: [string, string?]) => {
    const objects = "{key: {environment: SET}}";
    const whole = readUp([keys, {}, `secrets: ${objects}\nconfigs: ${objects}`]).model;
    const { model } = chooseServices(partOf({ stack: "s", services: [], releases: [] }), whole, [
      name,
    ]);
    return (["secrets", "configs"] as const).filter((kind) => "key" in model[kind]);
  },
  {
    "leaves out what it does not use": [[""], []],
    "has the secret of its build": [["build: {secrets: [key]}"], ["secrets"]],
    "has the login of its route": [["x-routes: ['a.test:80,login=key']"], ["secrets"]],
    "has the error page of its route": [["x-routes: ['a.test:80,error-page=key']"], ["configs"]],
    "explains a value after --pull": [["", "always"], refused(/--pull takes no value/)],
  },
);

table(
  "the notes on profiles",
  (flags: Parameters<typeof upNotes>[2]) => {
    const { model, context } = readUp([
      ["profiles: [tools]", ""],
      { ...deployed(), profiles: flags.profile ?? [] },
    ]);
    return upNotes(model, context, flags);
  },
  {
    "name an inactive service that stays": [
      {},
      having({ untouched: ["s_a"], lines: [/--profile tools updates it/], warnings: [] }),
    ],
    "spare no service from a prune": [{ prune: true }, having({ untouched: [], lines: [] })],
    "warn only of unknown profiles": [
      { profile: ["*", "tools", "x"] },
      having({ warnings: ["no service has the profile x; the files have tools"] }),
    ],
  },
);

const [early, now] = ["2025-01-01T00:00:00.000Z", "2025-01-09T00:00:00.000Z"];
const pulled = (a: string) => ({ Checkout: { PulledAt: { a } } });
const releases = partOf<ReleaseJson[]>([
  { State: "failed", Place: pulled(now) },
  { State: "deployed" },
  { State: "deployed", Place: pulled(early) },
]);

table(
  "the time of a weekly pull that is due",
  ([resolvesTags, given]: [boolean, object?]) =>
    withPullPeriods("s", { ...readUp(["pull_policy: weekly"]).model, ...given }, releases, {
      nowMs: Date.parse(now),
      resolvesTags,
    }).pulledAt,
  {
    "is now if the registry is asked": [[true], { a: now }],
    "is otherwise the last one of a deployed release": [[false], { a: early }],
    "stays if the service is left out": [[true, { services: [] }], { a: early }],
    "is not recorded by stack deploy": [[true, { up: undefined }], {}],
  },
);
