import { findForeignBuild } from "../../../src/model/images/foreign-builds.ts";
import { table } from "../../support/tables.ts";

const id = `sha256:${"ab".repeat(32)}`;
const builds = [
  { stack: "bank", reference: `bank-web@${id}`, tags: ["bank-web:latest", "shared:1"] },
];

table(
  "the stack that has built an image",
  (image: string) => findForeignBuild(builds, image)?.stack,
  {
    "is found by its tag": ["docker.io/library/bank-web", "bank"],
    "is found by its tag and ID": [`bank-web:latest@${id}`, "bank"],
    "is found by its ID under another name": [`nginx:1@${id}`, "bank"],
    "is found by a short ID": ["abababab", "bank"],
    "is none for another image with its tag": [
      `bank-web:latest@sha256:${"c".repeat(64)}`,
      undefined,
    ],
    "is none for a tag that shares it": [`shared:1@${id}`, undefined],
    "is none for other names": ["nginx", undefined],
  },
);
