import { composeServiceLabel } from "../../../../../src/api/syntax/compose-labels.ts";
import { managedVolumeName } from "../../../../../src/api/syntax/managed-volume.ts";
import { fileLabel, folderLabel } from "../../../../../src/api/syntax/project-files/marks.ts";
import { suffixOfPath } from "../../../../../src/api/syntax/project-files/path-names.ts";
import { stackLabel } from "../../../../../src/api/syntax/stack-label.ts";
import type {
  DockerContainer,
  DockerEngine,
  DockerMount,
  DockerVolumeJson,
} from "../../../../../src/platform/adoption/worker/docker-engine.ts";
import {
  swarmServiceLabel,
  workingDirLabel,
} from "../../../../../src/platform/adoption/worker/project.ts";
import { scanDockerSwarm } from "../../../../../src/platform/adoption/worker/scan-swarm.ts";
import {
  taskVolumesOf,
  unheldVolumeItems,
} from "../../../../../src/platform/adoption/worker/task-volumes.ts";
import {
  type HostPathInfo,
  type ProjectHostInfo,
  projectPaths,
  unnamedVolumes,
} from "../../../../../src/platform/adoption/worker/unnamed-data.ts";
import type { Copy } from "../../../../../src/worker/volumes/copies/copy.ts";
import { having, partOf, table } from "../../../../support/tables.ts";

const ofProject = { [stackLabel]: "shop" };
const data = "/srv/shop/data";
const mounting = (mount: Partial<DockerMount>, labels: Record<string, string> = {}, Created = 0) =>
  partOf<DockerContainer>({
    Id: "c",
    State: "running",
    Created,
    Labels: { [composeServiceLabel]: "db", [workingDirLabel]: "/srv/shop", ...labels },
    Mounts: [{ Type: "bind", RW: true, Destination: "/data", ...mount }],
  });

table(
  "the paths of a project",
  ([sources, text, labels]: [string[], (string | undefined)?, Record<string, string>?]) => [
    ...projectPaths({
      containers: sources.map((source) => mounting({ Source: source }, labels)),
      text,
    }).keys(),
  ],
  {
    "include its folder and those nearby, sorted": [
      [["/srv/shop", data, "/srv/near", "/var/far"]],
      [".", "../near", "./data"],
    ],
    "omit the neighbours of a top-level folder": [
      [["/etc"], undefined, { [workingDirLabel]: "/shop" }],
      [],
    ],
    "need a project folder": [[["."], undefined, { [workingDirLabel]: "" }], []],
    "need a service of Compose": [[[data], undefined, { [composeServiceLabel]: "" }], []],
    "omit those of a swarm's task": [[[data], undefined, { [swarmServiceLabel]: "shop_db" }], []],
    "omit one that is written as absolute": [[[data], `- ${data}:/data`], []],
    "include one that is also written as relative": [[[data], `- ./data:${data}`], ["./data"]],
    "omit one that stays a bind mount": [[[data], "x-skep-mounts: {./data: bind}"], []],
    "include a neighbour that a variable may name": [[["/srv/near"], "BASE=.."], ["../near"]],
    "include a far one only below a written path": [
      [["/var/far/a", "/opt/b"], "BASE=../../var/far"],
      ["../../var/far/a"],
    ],
    "include one beside another that stays a bind mount": [
      [[data], "x-skep-mounts: {./logs: bind}"],
      ["./data"],
    ],
    "omit a far one if only the parent is written": [[["/var/far"], "BASE=.."], []],
  },
);

const copy = (name: string, labels: Record<string, string>, project?: string) =>
  partOf<Copy>({ name, labels, ...(project && { adoption: { project, source: data } }) });
const settings = "/srv/shop/app.conf";
const containers = [mounting({ Source: data })];
const withVolume = (Name: string) => ({
  containers: [mounting({ Type: "volume", Name })],
  volumes: [partOf<DockerVolumeJson>({ Name, Mountpoint: "/v" })],
});
const paths = new Map<string, HostPathInfo>([
  [data, { type: "folder", changedAtMs: 0 }],
  [settings, { type: "file", changedAtMs: 5_000 }],
]);

table(
  "an adoption",
  (given: Partial<ProjectHostInfo>) =>
    unnamedVolumes({
      project: "shop",
      containers: [],
      volumes: [],
      copies: [],
      text: undefined,
      paths,
      ...given,
    }).map(({ Name }) => Name),
  {
    "names a volume after its folder": [{ containers }, ["shop_data"]],
    "keeps the name of an earlier run": [
      { containers, copies: [copy("earlier", { ...ofProject, [folderLabel]: "./data" }, "shop")] },
      ["earlier"],
    ],
    "avoids the name of another folder": [
      { containers, copies: [copy("shop_data", { ...ofProject, [folderLabel]: "../data" })] },
      [`shop_data-${suffixOfPath("./data")}`],
    ],
    "finishes a copy without the containers": [
      { copies: [copy("earlier", {}, "shop")] },
      ["earlier"],
    ],
    "finishes none of another project": [{ copies: [copy("earlier", {}, "blog")] }, []],
    "finishes none whose source is gone": [
      { copies: [copy("earlier", {}, "shop")], paths: new Map() },
      [],
    ],
    "copies settings that changed after their container's creation": [
      { containers: [mounting({ Source: settings }, {}, 5)] },
      having([/^shop_app/]),
    ],
    "copies no older settings": [
      { containers: [mounting({ Source: settings }, {}, 6), ...containers] },
      ["shop_data"],
    ],
    "names an anonymous volume after its path": [
      withVolume("a".repeat(64)),
      [managedVolumeName("shop", "db", "/data")],
    ],
    "renames no named volume": [withVolume("rows"), []],
    "takes no volume of another project": [
      {
        containers,
        copies: [copy("blog_data", { [stackLabel]: "blog", [folderLabel]: "./data" })],
      },
      ["shop_data"],
    ],
    "copies an old folder that is named like settings": [
      {
        containers: [mounting({ Source: settings }, {}, 6)],
        paths: new Map<string, HostPathInfo>([[settings, { type: "folder", changedAtMs: 0 }]]),
      },
      having([/^shop_app/]),
    ],
    "passes over an anonymous volume that Docker does not list": [
      { ...withVolume("a".repeat(64)), volumes: withVolume("rows").volumes },
      [],
    ],
  },
);

const anonymous = "a".repeat(64);
const aTaskOf = (Image: string, Name = anonymous) => ({
  ...mounting(
    { Name },
    { ...ofProject, [swarmServiceLabel]: "shop_db", "com.docker.swarm.task.name": "shop_db.2.x" },
  ),
  ...{ Image, ImageID: "sha256:0123456789abcdef" },
});

table(
  "the adoption of a stack",
  (containers: DockerContainer[]) => {
    const volumes = taskVolumesOf("shop", containers);
    const copied = volumes.flatMap(({ name, isHeld }) => (isHeld ? name : []));
    return [...copied, ...unheldVolumeItems("shop", volumes)];
  },
  {
    "warns of an anonymous volume that Docker would delete": [
      [aTaskOf("wiki")],
      having([{ outcome: "warning", detail: /"docker create -v a{64}:\/keep 0123456789ab true"/ }]),
    ],
    "fails for that of a database": [[aTaskOf("mongo:8")], having([{ outcome: "failed" }])],
    "copies one that another container holds": [
      [aTaskOf("mongo:8"), { ...mounting({ Name: anonymous }), State: "created" }],
      [managedVolumeName("shop", "db", "/data", 2)],
    ],
    "passes over a named one": [[aTaskOf("mongo:8", "rows")], []],
  },
);

describe("the survey of Docker's swarm", () => {
  it("warns only of constraints on its node ids and engine labels", async () => {
    const Constraints = ["node.id==x", "node.hostname==a", "engine.labels.disk==ssd"];
    const services = [
      {
        Spec: { Name: "shop_db", Labels: ofProject, TaskTemplate: { Placement: { Constraints } } },
      },
    ];
    const docker = Object.assign(partOf<DockerEngine>({}), {
      json: async (path: string) => (path === "/services" ? services : []),
    });
    const { items } = await scanDockerSwarm(docker, "shop");
    having([
      { detail: /node.id==x .* use node.hostname/ },
      { detail: /ssd needs a label of dockerd/ },
    ])(() => items);
  });
});

table(
  "whether an adopted volume is marked as a file",
  (Source: string) =>
    unnamedVolumes({
      project: "shop",
      containers: [mounting({ Source })],
      volumes: [],
      copies: [],
      text: undefined,
      paths,
    })[0]?.Labels?.[fileLabel],
  {
    "for a file": [settings, "true"],
    "for a folder": [data, undefined],
  },
);
