import { readdirSync } from "node:fs";
import { previousRelease, releases } from "../../support/released/released-build.ts";
import { releasedFolder } from "../../support/testdata.ts";
import { describeReleasedState } from "./released-state.ts";

// previous-release.test.ts has the remaining one.
for (const commit of readdirSync(releasedFolder))
  if (commit !== releases[previousRelease]) describeReleasedState(commit);
