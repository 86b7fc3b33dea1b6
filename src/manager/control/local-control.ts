import { must } from "../../base/assert.ts";
import { ClusterError } from "../../base/errors.ts";
import { serviceDefinition } from "../../rpc/load-proto.ts";
import { acceptStateMethods } from "./accept-state.ts";
import { clusterMethods } from "./clusters.ts";
import type { ControlDeps, ControlMethods } from "./methods.ts";
import { networkMethods } from "./networks.ts";
import { nodeMethods } from "./nodes.ts";
import { pauseUpdateMethods } from "./pause-update.ts";
import { configMethods, secretMethods } from "./secrets-and-configs.ts";
import { serviceMethods } from "./services.ts";
import { stopServiceMethods } from "./stop-service.ts";
import { taskMethods } from "./tasks.ts";

/** The control methods for the objects of a swarm. Only the leader's results are current. */
export function coreMethods(deps: ControlDeps) {
  return {
    ...serviceMethods(deps),
    ...nodeMethods(deps),
    ...pauseUpdateMethods(deps),
    ...stopServiceMethods(deps),
    ...taskMethods(deps),
    ...networkMethods(deps),
    ...secretMethods(deps),
    ...configMethods(deps),
    ...clusterMethods(deps),
    ...acceptStateMethods(deps),
  };
}

/** Adds the missing methods, which throw UNIMPLEMENTED. */
export function withUnimplementedStubs(methods: Partial<ControlMethods>): ControlMethods {
  const stubs = Object.keys(serviceDefinition("Control")).map((name) => [
    name.charAt(0).toLowerCase() + name.slice(1),
    () => Promise.reject(new ClusterError("UNIMPLEMENTED", `this manager has no method ${name}`)),
  ]);
  return { ...Object.fromEntries(stubs), ...methods };
}

/**
 * Makes the methods accept the same requests in this process as over gRPC, where missing fields get defaults. So it
 * makes no difference whether the leader is this manager.
 */
export function withRequestDefaults(methods: ControlMethods): ControlMethods {
  const definition = serviceDefinition("Control");
  const entries = Object.entries(methods).map(([key, method]) => {
    const name = key.charAt(0).toUpperCase() + key.slice(1);
    const { requestSerialize, requestDeserialize } = must(definition[name], `Control.${name}`);
    const callWithDefaults = async (request: object): Promise<unknown> =>
      await (method as (decoded: unknown) => Promise<unknown>)(
        requestDeserialize(requestSerialize(request)),
      );
    return [key, callWithDefaults];
  });
  return Object.fromEntries(entries) as ControlMethods;
}
