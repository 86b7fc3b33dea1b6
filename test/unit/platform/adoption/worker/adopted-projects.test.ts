import { stackLabel } from "../../../../../src/api/syntax/stack-label.ts";
import type {
  DockerContainer,
  DockerMount,
  DockerVolumeJson,
} from "../../../../../src/platform/adoption/worker/docker-engine.ts";
import {
  containersOf,
  hasLiveWriter,
  projectKindOf,
  volumesOf,
} from "../../../../../src/platform/adoption/worker/project.ts";
import { having, partOf, table } from "../../../../support/tables.ts";

const composed = { "com.docker.compose.project": "shop" };
const mounting = (mount: Partial<DockerMount>, State = "running") =>
  partOf<DockerContainer>({ State, Mounts: [{ Name: "other", Source: "", RW: true, ...mount }] });

table(
  "a container of Docker",
  (labels: Record<string, string>) => [
    projectKindOf("shop", labels),
    containersOf("shop", [partOf({ Labels: labels })]).length,
  ],
  {
    "belongs to a stack": [{ [stackLabel]: "shop" }, ["stack", 1]],
    "belongs to a project": [composed, ["compose", 1]],
    "belongs to another": [{ [stackLabel]: "blog" }, ["", 0]],
  },
);

table(
  "a volume of Docker is written",
  (container: DockerContainer) =>
    hasLiveWriter({ Name: "data", Mountpoint: "/v/real/_data" }, [container]),
  {
    "by its name": [mounting({ Name: "data" }), true],
    "by the name of its folder": [mounting({ Name: "real" }), true],
    "by a path in it": [mounting({ Source: "/v/real/_data/sub" }), true],
    "by no other mount": [mounting({}), false],
    "by no reader": [mounting({ Name: "data", RW: false }), false],
    "by no stopped container": [mounting({ Name: "data" }, "exited"), false],
  },
);

table(
  "the volumes of an adopted project",
  (volume: Partial<DockerVolumeJson>) =>
    volumesOf("shop", [mounting({ Name: "data" })], [partOf(volume)], new Set(["begun"])),
  {
    "are mounted": [{ Name: "data" }, having([{ isMounted: true }])],
    "or labelled": [{ Name: "x", Labels: composed }, having([{ isMounted: false }])],
    "or partly copied": [{ Name: "begun" }, having([{ isBegun: true }])],
    "but no others": [{ Name: "x" }, []],
    "and have names": [{ Name: "a".repeat(64), Labels: composed }, []],
  },
);
