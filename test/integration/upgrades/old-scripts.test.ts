import { previousRelease, versionsWithScripts } from "../../support/released/released-build.ts";
import { describeOldScript } from "./old-script.ts";

// previous-script.test.ts has the remaining one.
for (const version of versionsWithScripts)
  if (version !== previousRelease) describeOldScript(version);
