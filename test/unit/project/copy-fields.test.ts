import type { ServiceSpecJson } from "../../../src/api/wire/service.ts";
import { withFieldsOf } from "../../../src/project/undo-checks/copy-fields.ts";
import { table } from "../../support/tables.ts";

type Container = NonNullable<ServiceSpecJson["TaskTemplate"]["ContainerSpec"]>;

const web = (ContainerSpec: Container, Replicas = 1): ServiceSpecJson => ({
  Name: "shop_web",
  Labels: {},
  Mode: { Replicated: { Replicas } },
  TaskTemplate: { ForceUpdate: 0, ContainerSpec },
});
const inContainer = (name: string) => `TaskTemplate.ContainerSpec.${name}`;
const earlier = { Image: "web:1", Env: ["A=1", "B=1"] };
const mounts: Container = { Mounts: [{ Type: "tmpfs", Target: "/a.b" }] };
const present = web({ Image: "web:2", Env: ["A=2"], Labels: { "x.y": "1", z: "1" }, ...mounts }, 5);

table(
  "the earlier spec with a field of the present one",
  (name: string) => withFieldsOf(web(earlier), present, [name]),
  {
    "has its replicas": ["Mode.Replicated.Replicas", web(earlier, 5)],
    "has one variable": [inContainer("Env[A]"), web({ ...earlier, Env: ["B=1", "A=2"] })],
    "lacks a removed variable": [inContainer("Env[B]"), web({ ...earlier, Env: ["A=1"] })],
    "has one label": [inContainer("Labels[x.y]"), web({ ...earlier, Labels: { "x.y": "1" } })],
    "has a whole mount": [inContainer("Mounts[/a.b].Type"), web({ ...earlier, ...mounts })],
  },
);
