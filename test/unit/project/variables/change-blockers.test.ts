import type { ServiceJson, ServiceSpecJson } from "../../../../src/api/wire/service.ts";
import { noInputs } from "../../../../src/project/variables/changed-inputs.ts";
import { type Parts, partOf, table } from "../../../support/tables.ts";
import { plannedValues } from "./planned-values.ts";

const used = "environment: [A=$V]";
const tool = `${used}, profiles: [tools]`;
const idle = { RunningTasks: 0 };

table(
  "a change of a variable",
  ([keys, running = {}, name = "V"]: [string, Parts<ServiceJson>?, string?]) => {
    const Files = [
      {
        Kind: "compose" as const,
        Path: "compose.yaml",
        Owner: "",
        Text: `services: { web: { image: web }, app: { image: app, ${keys} } }`,
      },
    ];
    const from = { ...noInputs, Folder: "/p", Files: keys ? Files : [], Stored: { [name]: "1" } };
    const TaskTemplate = {
      ContainerSpec: { Image: "app", Env: ["A=1"] },
      ...running.Spec?.TaskTemplate,
    };
    const Spec = partOf<ServiceSpecJson>({
      Name: "shop_app",
      Labels: {},
      Mode: {},
      ...running.Spec,
      TaskTemplate,
    });
    const plan = plannedValues(
      "shop",
      from,
      { ...from, Stored: { [name]: "2" }, Changed: [name] },
      [partOf({ ...running, Spec })],
    );
    return "blocker" in plan
      ? plan.blocker
      : [...plan.specs.map(() => "updated"), ...plan.skipped.map(() => "skipped")].join();
  },
  {
    "updates its service": [[used], "updated"],
    "does so beside a build": [[`${used}, build: .`], "updated"],
    "needs a deploy for a build": [["build: { context: ., args: [A=$V] }"], /concerns the build/],
    "needs recorded files": [[""], /has not recorded/],
    "needs readable ones": [["colour: red"], /cannot be read/],
    "chooses no profiles": [[used, {}, "COMPOSE_PROFILES"], /chooses which services run/],
    "names no other file": [["env_file: $V.env"], /names another file/],
    "updates a stopped service": [[used, { Stopped: true }], "updated"],
    "updates a tool that runs": [[tool, { ServiceStatus: idle }], "updated"],
    "updates a stopped tool": [[tool, { ServiceStatus: idle, Stopped: true }], "updated"],
    "skips a tool that is a job": [
      [tool, { ServiceStatus: idle, Spec: { Mode: { GlobalJob: {} } } }],
      "skipped",
    ],
    "updates that in a rollback": [[tool, { Spec: { Mode: { GlobalJob: {} } } }], "updated"],
    "skips a tool that runs once": [
      [
        tool,
        { ServiceStatus: idle, Spec: { TaskTemplate: { RestartPolicy: { Condition: "none" } } } },
      ],
      "skipped",
    ],
    "skips one that has succeeded": [
      [
        tool,
        {
          ServiceStatus: idle,
          Spec: { TaskTemplate: { RestartPolicy: { Condition: "on-failure" } } },
        },
      ],
      "skipped",
    ],
    "updates one that has not yet": [
      [
        tool,
        {
          ServiceStatus: { RunningTasks: 1 },
          Spec: { TaskTemplate: { RestartPolicy: { Condition: "on-failure" } } },
        },
      ],
      "updated",
    ],
  },
);
