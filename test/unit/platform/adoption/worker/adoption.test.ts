import assert from "node:assert/strict";
import { managedVolumeName } from "../../../../../src/api/syntax/managed-volume.ts";
import type { DockerContainer } from "../../../../../src/platform/adoption/worker/docker-engine.ts";
import { hasLiveWriter } from "../../../../../src/platform/adoption/worker/project.ts";
import {
  type ProjectHostInfo,
  unnamedVolumes,
} from "../../../../../src/platform/adoption/worker/unnamed-data.ts";

function aContainer(State: string, mount: object, labels = {}): DockerContainer {
  const Labels = {
    "com.docker.compose.service": "db",
    "com.docker.compose.project.working_dir": "/srv/shop",
    ...labels,
  };
  const Mounts = [{ Type: "volume", Source: "", Destination: "/data", RW: true, ...mount }];
  return { Id: "c", Created: 10, Image: "i", ImageID: "i", State, Labels, Mounts };
}

describe("a volume of Docker", () => {
  for (const [state, RW, want] of [
    ["running", true, true],
    ["paused", true, true],
    ["restarting", true, true],
    ["running", false, false],
    ["exited", true, false],
  ] as const) {
    it(`is ${want ? "" : "not "}in use by a ${state} container that ${RW ? "writes" : "reads"}`, () => {
      assert.equal(
        hasLiveWriter({ Name: "db", Mountpoint: "/v/db/_data" }, [
          aContainer(state, { Name: "db", RW }),
        ]),
        want,
      );
    });
  }
});

describe("data without a name", () => {
  const Name = "a".repeat(64);
  const bind = (Source: string, RW = true) => aContainer("exited", { Type: "bind", Source, RW });
  const anonymous = (labels = {}) => aContainer("running", { Name }, labels);
  const volumes = [Name, "shop_db"].map((one) => ({
    Name: one,
    Driver: "local",
    Mountpoint: `/v/${one}/_data`,
    Labels: {},
    Options: {},
  }));
  const at = (path: string, type: "file" | "folder" | "empty-folder", changedAtMs = 0) => ({
    paths: new Map([[path, { type, changedAtMs }]]),
  });
  const [data, conf, json] = ["/srv/shop/data", "/srv/shop/a.conf", "/srv/shop/acme.json"];
  const begun = {
    name: "shop_data",
    labels: {},
    adoption: { project: "shop", source: data, isFinished: false },
  };
  const kept = managedVolumeName("shop", "db", "/data");
  const cases: [string, DockerContainer[], string, Partial<ProjectHostInfo>?][] = [
    ["a folder of the project, with those below it", [bind(`${data}/a`), bind(data)], "shop_data"],
    ["one that is named like a volume", [bind("/srv/shop/db")], "shop_db-[0-9a-f]{6}"],
    ["one that is only read", [bind(data, false)], ""],
    ["one that the file names by its absolute path", [bind(data)], "", { text: `- ${data}:/d` }],
    ["one that shall stay a bind mount", [bind(data)], "", { text: "{./data: bind}" }],
    ["one outside of the project", [bind("/x/y")], "shop_x-y", { text: "DATA=../../x/" }],
    ["a path of the host", [bind("/srv/shop2")], ""],
    [
      "a neighbour, if the compose file is gone",
      [bind("/srv/x"), bind("/etc")],
      "shop_x",
      { text: undefined },
    ],
    ["a socket", [bind(data)], "", { paths: new Map() }],
    ["a file", [bind(json)], "shop_acme.json", at(json, "file")],
    ["settings", [bind(conf)], "", at(conf, "file")],
    ["settings that were written", [bind(conf)], "shop_a.conf", at(conf, "file", 20_000)],
    [
      "a folder whose containers are gone since the first run",
      [],
      "shop_data",
      { copies: [begun], ...at(data, "folder") },
    ],
    [
      "an anonymous volume that another service borrows",
      [anonymous({ "com.docker.compose.service": "web" }), anonymous()],
      kept,
    ],
    [
      "that of a second replica",
      [anonymous({ "com.docker.compose.container-number": "2" })],
      `${kept}-2`,
    ],
    ["that of compose run", [anonymous({ "com.docker.compose.oneoff": "True" })], ""],
    ["an empty one", [anonymous()], "", at(`/v/${Name}/_data`, "empty-folder")],
  ];
  for (const [name, containers, want, given] of cases) {
    it(`is ${want ? "" : "not "}copied for ${name}`, () => {
      const paths = new Map(
        containers.flatMap(({ Mounts }) => [...at(Mounts?.[0]?.Source ?? "", "folder").paths]),
      );
      const found = unnamedVolumes({
        project: "shop",
        containers,
        volumes,
        copies: [],
        paths,
        text: "",
        ...given,
      });
      assert.match(found.map((volume) => volume.Name).join(), new RegExp(`^${want}$`));
    });
  }
});
