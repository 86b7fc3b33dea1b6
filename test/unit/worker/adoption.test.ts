import assert from "node:assert/strict";
import type { DockerContainer } from "../../../src/worker/adoption/docker-engine.ts";
import { isWritten, uncopiedData } from "../../../src/worker/adoption/project.ts";

function aContainer(State: string, mount: object): DockerContainer {
  const Labels = {
    "com.docker.compose.service": "db",
    "com.docker.compose.project.working_dir": "/srv/shop",
  };
  const Mounts = [{ Type: "volume", Source: "", Destination: "/data", RW: true, ...mount }];
  return { Id: "c", Image: "i", ImageID: "i", State, Labels, Mounts };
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
      assert.equal(isWritten("db", [aContainer(state, { Name: "db", RW })]), want);
    });
  }
});

describe("the data that an adoption leaves behind", () => {
  const cases = [
    { name: "a named volume is copied", given: { Name: "db" }, want: /^$/ },
    {
      name: "an anonymous one is named",
      given: { Name: "a".repeat(64) },
      want: /at \/data has no name/,
    },
    {
      name: "so is a folder of the project",
      given: { Type: "bind", Source: "/srv/shop/db" },
      want: /\.\/db: import/,
    },
    {
      name: "unless it is only read",
      given: { Type: "bind", Source: "/srv/shop/db", RW: false },
      want: /^$/,
    },
    {
      name: "another path stays a bind mount",
      given: { Type: "bind", Source: "/srv/shop2" },
      want: /^$/,
    },
  ];
  for (const { name, given, want } of cases) {
    it(name, () => {
      assert.match(
        uncopiedData([aContainer("exited", given)])
          .map(({ detail }) => detail)
          .join(),
        want,
      );
    });
  }
});
