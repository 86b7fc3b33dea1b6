import { type Clock, sleep } from "../../../src/base/clock.ts";
import {
  NodeLeases,
  type NodeLeasesDeps,
} from "../../../src/platform/backups/worker/leases/node-leases.ts";
import type { SimProcess } from "../world/sim-timeline.ts";
import type { Machine } from "./machine.ts";
import { callManager, type ManagerWorld } from "./manager.ts";
import type { World } from "./world.ts";

const timeoutsMs = { confirmation: 3_000, promise: 8_000 };
const probeTimeoutMs = 1_500;

interface Daemon extends Pick<NodeLeasesDeps, "commands" | "activeCopyIdOf" | "fence" | "pause"> {
  readonly process: SimProcess;
  readonly clock: Clock;
}

/** The product's leases on a simulated disk and network. */
export function openLeases(host: Machine, world: ManagerWorld, daemon: Daemon): NodeLeases {
  const { process, clock } = daemon;
  let answeredAtMs = -Infinity;
  return new NodeLeases({
    ...daemon,
    store: {
      load: async () => ({
        leases: host.leaseFile?.leases ?? [],
        isSameBoot: host.leaseFile?.boot === host.boot,
      }),
      async save(leases) {
        await sleep(clock, world.chance(0.02) ? world.between(0, 3_000) : 1);
        host.leaseFile = { boot: host.boot, leases };
      },
    },
    async renew(address, request) {
      const timeoutMs = request.sessionId === "" ? timeoutsMs.promise : timeoutsMs.confirmation;
      const response = await callManager(world, process, address, timeoutMs, ({ leases }) =>
        leases.renew(host.name, request),
      );
      answeredAtMs = world.nowMs;
      world.count(response.isConfirmed ? "lease confirmed" : "promise by a response");
      if (response.revokedCopyIds.length > 0) world.count("lease revoked");
      return response;
    },
    async isDaemonStopped(address) {
      if (world.mistake === "closed port ignored") return false;
      if (
        world.mistake === "promises from a minority" &&
        world.nowMs < answeredAtMs + 2 * timeoutsMs.promise
      )
        return true;
      const other = world.host(address);
      const isStopped = other !== undefined && other.manager === undefined;
      const isRefused = (await probe(host, other, world, clock)) && isStopped;
      if (isRefused) world.count("promise by a closed port");
      return isRefused;
    },
    onConfirmed: () => {},
    uptimeMs: () => host.uptimeMs(),
    log: host.log,
  });
}

/** Whether the other host's kernel answers. */
export async function probe(
  from: Machine,
  to: { readonly name: string } | undefined,
  { network }: World,
  clock: Clock,
): Promise<boolean> {
  const [thereMs = Infinity, backMs = Infinity] = to
    ? [network.fate(from.name, to.name), network.fate(to.name, from.name)]
    : [];
  await sleep(clock, Math.min(thereMs + backMs, probeTimeoutMs));
  return thereMs + backMs < probeTimeoutMs;
}
