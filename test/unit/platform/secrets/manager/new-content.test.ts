import type { RouteFileKind } from "../../../../../src/api/syntax/routes/route-files.ts";
import type { ConfigInput } from "../../../../../src/gen/skep/Config.ts";
import type { ConfigSpec } from "../../../../../src/gen/skep/ConfigSpec.ts";
import { makeCurrent, putVersion } from "../../../../../src/platform/secrets/manager/versions.ts";
import { checkContentForRoutes } from "../../../../../src/platform/sites/manager/routes/used-files.ts";
import { aFile, aRoutedService, stateWith } from "../../../../support/fakes/states.ts";
import { accepted, refused, table } from "../../../../support/tables.ts";

const service = [aRoutedService("web", "shop.test:80,login=logins")];
const templating = { name: "golang", options: {} };
const named = (name: string, given: Partial<ConfigSpec> = {}): ConfigSpec => ({
  annotations: { name, labels: {} },
  data: Buffer.from("text"),
  templating: null,
  ...given,
});

table(
  "new content",
  ([kind, spec]: [RouteFileKind, ConfigSpec]) =>
    checkContentForRoutes(stateWith({ service }), kind, spec),
  {
    "must have logins if a route names the secret": [
      ["secret", named("logins")],
      refused(/route of service web: secret logins/),
    ],
    "is then no template": [
      ["secret", named("LOGINS", { templating })],
      refused(/a route cannot use a template/),
    ],
    "is free in another secret": [["secret", named("other")], accepted],
    "is free in a config of that name": [["config", named("logins", { templating })], accepted],
  },
);

table(
  "the same bytes",
  (spec: ConfigSpec) =>
    putVersion(stateWith({ config: [aFile("page", "text")] }), "config", spec, {
      nowMs: 0,
      newId: () => "new",
    }),
  {
    "are the same version": [named("page"), { id: "id-page", outcome: "unchanged" }],
    "are a new version as a template": [
      named("page", { templating }),
      { id: "new", outcome: "changed" },
    ],
  },
);

table(
  "the return to a version",
  (config: ConfigInput[]) => makeCurrent(stateWith({ config }), "config", "id-page", 0),
  {
    "changes nothing for the current one": [[aFile("page")], false],
    "needs no current one": [[{ ...aFile("page"), superseded: { seconds: 1 } }], true],
    "fails for a removed one": [[], refused(/config id-page not found/)],
  },
);
