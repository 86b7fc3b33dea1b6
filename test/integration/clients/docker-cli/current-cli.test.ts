import assert from "node:assert/strict";
import { dirname } from "node:path";
import { runCommand } from "../../../../src/base/command.ts";
import { condaProgram } from "../../../support/programs/conda-program.ts";
import {
  currentDockerPackage,
  withoutCurrentDocker,
} from "../../../support/programs/current-docker.ts";
import { describeClusterUse } from "./cluster-suite.ts";
import { describeCommands } from "./commands-suite.ts";

const program = await condaProgram(currentDockerPackage, "docker");

describe(`Docker CLI 29${program === undefined ? ` (${withoutCurrentDocker})` : ""}`, () => {
  const path = process.env["PATH"];

  before(async function () {
    if (program === undefined) return this.skip();
    process.env["PATH"] = `${dirname(program)}:${path}`;
    assert.match((await runCommand("docker", ["--version"])).stdout, /version 29\./);
  });

  after(() => {
    process.env["PATH"] = path;
  });

  describeClusterUse();
  describeCommands();
});
