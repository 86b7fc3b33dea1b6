import type { Clock } from "../../base/clock.ts";
import type { ControlHandlers } from "../../gen/skep/Control.ts";
import type { ServiceHandlers } from "../../rpc/api.ts";
import { serviceDefinition } from "../../rpc/load-proto.ts";
import type { RoleRule } from "../../rpc/roles.ts";
import { notLeader } from "../common/not-leader.ts";
import { type WatchedStore, watchStore } from "../events/watch.ts";
import type { ControlMethods } from "./methods.ts";

export interface ControlServerDeps {
  /** Undefined unless this manager is the leader. */
  readonly local: () => ControlMethods | undefined;
  readonly leaderAddress: () => string | undefined;
  readonly store: WatchedStore;
  readonly clock: Clock;
}

/** Only managers may call the Control service. */
export function controlRoles(): Readonly<Record<string, RoleRule>> {
  const names = Object.keys(serviceDefinition("Control"));
  return Object.fromEntries(names.map((name) => [name, "manager" as const]));
}

/**
 * Handles the Control service. A manager that is not the leader responds with the leader's address, and the caller must
 * repeat the call there.
 */
export function controlHandlers(deps: ControlServerDeps): ServiceHandlers<ControlHandlers> {
  const handlers: Record<string, unknown> & Pick<ServiceHandlers<ControlHandlers>, "watch"> = {
    async watch(_request, { signal }, stream) {
      for await (const message of watchStore(deps.store, deps.clock, signal)) {
        await stream.write(message);
      }
    },
  };
  for (const [name, { responseStream }] of Object.entries(serviceDefinition("Control"))) {
    if (responseStream) continue;
    const key = name.charAt(0).toLowerCase() + name.slice(1);
    handlers[key] = async (request: unknown) => {
      const methods = deps.local() as Readonly<Record<string, unknown>> | undefined;
      if (methods === undefined) throw notLeader(deps.leaderAddress());
      const method = methods[key] as (input: unknown) => Promise<unknown>;
      return await method(request);
    };
  }
  return handlers as ServiceHandlers<ControlHandlers>;
}
