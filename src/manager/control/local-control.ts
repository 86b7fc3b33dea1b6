import { must } from "../../base/assert.ts";
import { addressMethods } from "../../platform/manager/control/addresses.ts";
import { adoptionMethods } from "../../platform/manager/control/adoption.ts";
import { certificateMethods } from "../../platform/manager/control/certificates.ts";
import { diskMethods } from "../../platform/manager/control/disks.ts";
import { dryRunMethods } from "../../platform/manager/control/dry-run-control.ts";
import { expiryMethods } from "../../platform/manager/control/expiries.ts";
import { forecastMethods } from "../../platform/manager/control/forecast.ts";
import { metricsMethods } from "../../platform/manager/control/metrics.ts";
import { problemMethods } from "../../platform/manager/control/problems.ts";
import { releaseMethods } from "../../platform/manager/control/releases.ts";
import { repositoryMethods } from "../../platform/manager/control/repository.ts";
import { routeMethods } from "../../platform/manager/control/routes.ts";
import { withServiceNotes } from "../../platform/manager/control/service-notes.ts";
import { userMethods } from "../../platform/manager/control/users.ts";
import { variableMethods } from "../../platform/manager/control/variables.ts";
import { volumeMethods } from "../../platform/manager/control/volumes.ts";
import { serviceDefinition } from "../../rpc/load-proto.ts";
import { clusterMethods } from "./clusters.ts";
import type { ControlDeps, ControlMethods } from "./methods.ts";
import { networkCheckMethods } from "./network-check.ts";
import { networkMethods } from "./networks.ts";
import { nodeMethods } from "./nodes.ts";
import { pauseUpdateMethods } from "./pause-update.ts";
import { configMethods, secretMethods } from "./secrets-and-configs.ts";
import { serviceMethods } from "./services.ts";
import { stopServiceMethods } from "./stop-service.ts";
import { taskMethods } from "./tasks.ts";

/** Creates the control methods on this manager's store. Only the leader's results are current. */
export function createControl(deps: ControlDeps): ControlMethods {
  return {
    ...nodeMethods(deps),
    ...withServiceNotes(serviceMethods(deps), deps),
    ...pauseUpdateMethods(deps),
    ...stopServiceMethods(deps),
    ...taskMethods(deps),
    ...networkMethods(deps),
    ...networkCheckMethods(deps),
    ...diskMethods(deps),
    ...expiryMethods(deps),
    ...forecastMethods(deps),
    ...adoptionMethods(deps),
    ...routeMethods(deps),
    ...secretMethods(deps),
    ...configMethods(deps),
    ...variableMethods(deps),
    ...addressMethods(deps),
    ...userMethods(deps),
    ...certificateMethods(deps),
    ...clusterMethods(deps),
    ...repositoryMethods(deps),
    ...volumeMethods(deps),
    ...dryRunMethods(deps),
    ...releaseMethods(deps),
    ...problemMethods(deps),
    ...metricsMethods(deps),
  };
}

/**
 * Makes the methods accept the same requests in this process as over gRPC, where missing fields get defaults. So it
 * makes no difference whether the leader is this manager.
 */
export function completeRequests(methods: ControlMethods): ControlMethods {
  const definition = serviceDefinition("Control");
  const entries = Object.entries(methods).map(([key, method]) => {
    const name = key.charAt(0).toUpperCase() + key.slice(1);
    const { requestSerialize, requestDeserialize } = must(definition[name], `Control.${name}`);
    const complete = async (request: object): Promise<unknown> =>
      await (method as (decoded: unknown) => Promise<unknown>)(
        requestDeserialize(requestSerialize(request)),
      );
    return [key, complete];
  });
  return Object.fromEntries(entries) as ControlMethods;
}
