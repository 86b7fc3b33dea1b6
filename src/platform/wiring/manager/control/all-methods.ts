import { coreMethods } from "../../../../manager/control/local-control.ts";
import type { ControlMethods } from "../../../../manager/control/methods.ts";
import { pendingRestoreNote } from "../../../backups/manager/auto-restore/describe-outlook.ts";
import { backupMethods } from "../../../backups/manager/backup-methods.ts";
import { repositoryMethods } from "../../../backups/manager/repository-methods.ts";
import { clockMethods } from "../../../clocks/manager/clock-methods.ts";
import { runMethods } from "../../../exec/manager/run-methods.ts";
import { metricsMethods } from "../../../monitoring/manager/metric-methods.ts";
import { problemMethods } from "../../../problems/manager/problem-methods.ts";
import { forecastMethods } from "../../../problems/manager/risk-methods.ts";
import { webhookMethods } from "../../../problems/manager/webhook-methods.ts";
import { addressMethods } from "../../../sites/manager/address-methods.ts";
import { certificateMethods } from "../../../sites/manager/certificate-methods.ts";
import { routeMethods } from "../../../sites/manager/route-methods.ts";
import { volumeMethods } from "../../../storage/manager/volume-methods.ts";
import { userMethods } from "../../../users/manager/user-methods.ts";
import { variableMethods } from "../../../variables/manager/variable-methods.ts";
import { admissions } from "./admissions.ts";
import type { PlatformControlDeps } from "./deps.ts";
import { dryRunMethods } from "./dry-run-control.ts";
import { expiryMethods } from "./expiries.ts";
import { nodeCheckMethods } from "./node-checks.ts";
import { releaseMethods } from "./releases.ts";
import { withServiceNotes } from "./service-notes.ts";
import { withTaskNotes } from "./task-notes.ts";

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
    ...webhookMethods(deps),
    ...clockMethods(deps),
    ...metricsMethods(deps),
  };
}
