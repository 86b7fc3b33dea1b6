import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import { containerIdOf } from "../../../../../../src/model/task-name.ts";
import {
  isPlainFolder,
  tasksByVolume,
  volumeSizes,
} from "../../../../../../src/platform/monitoring/worker/metrics/volume-sizes.ts";
import { aTask } from "../../../../../support/fakes/builders.ts";
import { having, partOf, table } from "../../../../../support/tables.ts";

table(
  "the users of a volume",
  ([isActive, task]: [boolean, TaskInput?]) => [
    ...tasksByVolume(
      [aTask(task)],
      [partOf({ isActive, containerId: containerIdOf("task1"), volumes: ["data"] })],
    ),
  ],
  {
    "include a task whose container runs": [[true], [["data", [aTask()]]]],
    "include no stopped one": [[false], []],
    "include no task without a service": [[true, { serviceId: "" }], []],
  },
);

table(
  "an anonymous volume",
  (driver: string) =>
    isPlainFolder("v", aTask({ spec: { container: { mounts: [{ volume: { driver } }] } } })),
  {
    "of the local driver is a plain folder": ["local", true],
    "of a plugin is none": ["nfs", false],
  },
);

const copy = (id: string, name = id) => ({
  id,
  name,
  state: "COPY_ACTIVE" as const,
  labels: { "com.docker.stack.namespace": "shop" },
});
const bytes: Record<string, number> = { small: 1, large: 2 };
const tasks = new Map([
  ["small", [aTask(), aTask()]],
  ["large", [aTask()]],
]);

table(
  "the reported sizes",
  ([copies, anonymous = []]: [Parameters<typeof volumeSizes>[0], string[]?]) =>
    volumeSizes(copies, anonymous, tasks, (id) => bytes[id]),
  {
    "begin with the largest": [
      [[copy("small"), copy("large")]],
      having([{ name: "large" }, { name: "small", bytes: 1, stack: "shop", services: ["web"] }]),
    ],
    "lack a copy that is not measured yet": [[[copy("new")]], []],
    "lack a copy that is set aside": [[[{ ...copy("small"), state: "COPY_ASIDE" }]], []],
    "add up a service's anonymous volumes": [
      [[], ["small", "large"]],
      [{ name: "web:anonymous", bytes: 3, stack: "", services: ["web"] }],
    ],
    "lack the smallest if the report is full": [
      [["small", "large"].map((id) => copy(id, id.repeat(6000)))],
      having([{ bytes: 2 }]),
    ],
  },
);
