import { hiddenValue } from "../../../../../src/api/syntax/diff-values.ts";
import type { CreateReleaseRequest } from "../../../../../src/gen/skep/CreateReleaseRequest.ts";
import type { ReleaseInput } from "../../../../../src/gen/skep/Release.ts";
import type { ReleaseInputsInput } from "../../../../../src/gen/skep/ReleaseInputs.ts";
import type { ReleaseOriginInput } from "../../../../../src/gen/skep/ReleaseOrigin.ts";
import type { ReleaseStepInput } from "../../../../../src/gen/skep/ReleaseStep.ts";
import type { Service } from "../../../../../src/gen/skep/Service.ts";
import type { StackVariablesInput } from "../../../../../src/gen/skep/StackVariables.ts";
import type { TaskStatus } from "../../../../../src/gen/skep/TaskStatus.ts";
import { withCurrentContent } from "../../../../../src/platform/variables/manager/based-request.ts";
import { hiddenOf, maskedStatus } from "../../../../../src/platform/variables/manager/hidden.ts";
import { admitUnreadVariables } from "../../../../../src/platform/variables/manager/unread-variables.ts";
import { completeObject } from "../../../../../src/store/object-codecs.ts";
import { aFile, type State, stateWith } from "../../../../support/fakes/states.ts";
import { having, partOf, refused, table } from "../../../../support/tables.ts";
import {
  aMounter,
  aTaskOf,
  type Mounting,
  ofShop,
} from "../../storage/manager/volumes/mounting-services.ts";

const password = "s3cret-value";
const storing = (value: string) => ({ variables: [{ name: "KEY", value }] });
const imports = { files: [{ values: { KEY: password } }] };
const web = (given: Mounting = {}) => aMounter("shop_web", [], given);
const releaseWith = (given: ReleaseInput) =>
  completeObject("release", { id: "shop/1", stack: "shop", number: 1, ...given });
const change = (from: string, to: string) => ({
  before: web({ env: [from] }).spec,
  spec: web({ env: [to] }).spec,
});
const [warned, fromFiles] = [having([/^this deploy does not read/]), { files: ["compose.yaml"] }];

table(
  "a deploy that has not read the variables",
  ([stored, origin, ...steps]: [
    StackVariablesInput,
    ReleaseOriginInput,
    ...ReleaseStepInput[],
  ]) => {
    const next = releaseWith({ origin, steps });
    return admitUnreadVariables(
      stateWith({ variables: [{ id: "shop", ...stored }] }),
      partOf<CreateReleaseRequest>({ origin: next.origin }),
      next,
    );
  },
  {
    "is warned of a removed import": [[{ imports: { marks: { ".env": "removed" } } }, {}], warned],
    "may not drop a secret value": [
      [storing(password), fromFiles, change(`URL=db:${password}`, "URL=db")],
      refused(/would undo KEY/),
    ],
    "may do so from the console": [
      [storing(password), {}, change(`KEY=${password}`, "KEY=")],
      warned,
    ],
    "may keep the value": [
      [storing(password), fromFiles, change(`KEY=${password}`, `KEY=${password}`)],
      warned,
    ],
    "may drop a text that only resembles a public value": [
      [storing("shop"), fromFiles, change("TITLE=shop", "TITLE=")],
      warned,
    ],
  },
);

table(
  "a value of a release is hidden",
  (inputs: ReleaseInputsInput) =>
    hiddenOf(stateWith(), "shop", [releaseWith({ origin: { inputs } })]).values,
  {
    "if it was stored": [{ stored: { KEY: password } }, [password]],
    "unless its name is public": [{ stored: { KEY: password }, publicNames: ["KEY"] }, []],
    "unless it is the stack's name": [{ stored: { KEY: "shop" } }, []],
    "if it was imported": [{ imports, files: [{ kind: "env", text: password }] }, [password]],
    "unless a compose file spells it out": [
      { imports, files: [{ kind: "compose", text: password }] },
      [],
    ],
  },
);

table(
  "a task's error",
  (err: string) =>
    maskedStatus(
      stateWith({ variables: [{ id: "shop", ...storing(password) }] }),
      aTaskOf(web()),
      partOf<TaskStatus>({ err }),
    ).err,
  {
    "loses stored values": [`cannot run ${password}`, `cannot run ${hiddenValue}`],
    "keeps other words": ["cannot run", "cannot run"],
  },
);

const db = aMounter("shop_db", []);
const present = releaseWith({
  origin: {},
  steps: [
    { name: "shop_db", spec: db.spec },
    {
      name: "shop_web",
      spec: web().spec,
      image: "db:1",
      buildKey: "k",
      dependsOn: [{ service: "shop_db" }, { service: "shop_gone" }],
    },
  ],
  files: [{ table: "secret", name: "key" }],
});

table(
  "a change of variables",
  ([{ spec }, given]: [Service, State?]) =>
    withCurrentContent(
      stateWith({ service: [db, web()], ...given }),
      partOf<CreateReleaseRequest>({
        stack: "shop",
        origin: { inputs: { basedOn: 1 } },
        services: [{ spec }],
        networks: [],
        secrets: [],
        configs: [],
        untouchedServices: [],
        keptServices: [],
      }),
      present,
    ),
  {
    "keeps builds, and dependencies that still exist": [
      [web()],
      having({
        services: [{ name: "shop_db" }, { buildKey: "k", dependsOn: [{ service: "shop_db" }] }],
        untouchedServices: ["shop_db"],
      }),
    ],
    "forgets the build of another image": [
      [web({ image: "db:2" })],
      having({ services: [{}, { buildKey: "" }] }),
    ],
    "brings back no removed service": [
      [web(), { service: [web()] }],
      having({ services: [{ name: "shop_web", dependsOn: [] }] }),
    ],
    "adopts no other service": [
      [aMounter("shop_api")],
      having({ services: [{ name: "shop_db" }, { name: "shop_web" }] }),
    ],
    "keeps the stack's secret": [
      [web(), { secret: [{ id: "s", spec: { annotations: { name: "key", labels: ofShop } } }] }],
      having({ secrets: [{ annotations: { name: "key" } }] }),
    ],
    "takes no foreign secret of that name": [
      [web(), { secret: [aFile("key")] }],
      having({ secrets: [] }),
    ],
  },
);
