import { coreMethods } from "../../../manager/control/local-control.ts";
import type { ControlMethods } from "../../../manager/control/methods.ts";
import { pendingRestoreNote } from "../data/auto-restore/describe-outlook.ts";
import { addressMethods } from "./addresses.ts";
import { admissions } from "./admissions.ts";
import { backupMethods } from "./backups.ts";
import { certificateMethods } from "./certificates.ts";
import { clockMethods } from "./clock.ts";
import type { PlatformControlDeps } from "./deps.ts";
import { dryRunMethods } from "./dry-run-control.ts";
import { expiryMethods } from "./expiries.ts";
import { forecastMethods } from "./forecast.ts";
import { metricsMethods } from "./metrics.ts";
import { nodeCheckMethods } from "./node-checks.ts";
import { problemMethods } from "./problems.ts";
import { releaseMethods } from "./releases.ts";
import { repositoryMethods } from "./repository.ts";
import { routeMethods } from "./routes.ts";
import { runMethods } from "./runs.ts";
import { withServiceNotes } from "./service-notes.ts";
import { withTaskNotes } from "./task-notes.ts";
import { userMethods } from "./users.ts";
import { variableMethods } from "./variables.ts";
import { volumeMethods } from "./volumes.ts";

/** Creates all control methods on this manager's store. Only the leader's results are current. */
export function createControl(deps: PlatformControlDeps): ControlMethods {
  const core = coreMethods({ ...deps, admissions });
  return {
    ...core,
    ...withServiceNotes(core, deps),
    ...withTaskNotes(core, deps),
    ...nodeCheckMethods(deps),
    ...expiryMethods(deps),
    ...forecastMethods(deps),
    ...routeMethods(deps),
    ...variableMethods(deps),
    ...addressMethods(deps),
    ...userMethods({ ...deps, admissions }),
    ...certificateMethods(deps),
    ...repositoryMethods(deps),
    ...volumeMethods(deps, pendingRestoreNote),
    ...backupMethods(deps),
    ...dryRunMethods(deps),
    ...releaseMethods(deps),
    ...runMethods({ ...deps, admissions }),
    ...problemMethods(deps),
    ...clockMethods(deps),
    ...metricsMethods(deps),
  };
}
