import { once } from "node:events";
import { uptime } from "node:os";
import { join } from "node:path";
import { containerIdOf } from "../../../../model/task-name.ts";
import { isTerminal } from "../../../../model/task-state.ts";
import type { WorkerCore, WorkerPart } from "../../../../worker/worker-platform.ts";
import type { VolumeAgent } from "../../../storage/worker/commands/volume-agent.ts";
import { leaseFile } from "./lease-file.ts";
import { type HeldLease, startGraceMs } from "./lease-rules.ts";
import { NodeLeases } from "./node-leases.ts";
import { isDaemonStopped, isHostUp } from "./probe-host.ts";
import { SharedDatabases } from "./shared-databases.ts";

/** A slow leader is given up early, in favour of promises. Those are the last resort, so they may take longer. */
const timeoutsMs = { confirmation: 3_000, promise: 8_000 };

/** Connects the leases to the worker's session, volumes and tasks. */
export function openLeases(
  deps: WorkerCore & { readonly isLocked: () => boolean },
  agent: VolumeAgent,
): { leases: NodeLeases; part: WorkerPart } {
  const sharedDatabases = new SharedDatabases(deps);
  const leases = new NodeLeases({
    store: leaseFile(join(deps.stateDir, "leases.json"), () => deps.describe().bootId),
    renew: (address, request) =>
      deps.channels.unary(address, "Leases", "RenewLeases", request, {
        timeoutMs: request.sessionId === "" ? timeoutsMs.promise : timeoutsMs.confirmation,
      }),
    // A locked manager cannot call anybody. It relies on the managers not replacing a host that they reach.
    isDaemonStopped: (address) =>
      deps.isLocked() ? isHostUp(address, deps) : isDaemonStopped(address, deps),
    commands: () => agent.commands(),
    activeCopyIdOf: (name) => agent.copies.activeCopy(name)?.id,
    fence: (name, step) => fenceTasks(deps, name, step),
    pause: (leases, signal) => freezeTasks(deps, leases, signal),
    sharedDatabases,
    onConfirmed: () => agent.reportNow(),
    uptimeMs: () => uptime() * 1000,
    clock: deps.clock,
    log: deps.log.child({ module: "leases" }),
  });
  let sessionId = "";
  const part: WorkerPart = {
    restore: () => leases.load(),
    start: () => leases.start(),
    // The first message of a session arrives before `connected`.
    message(message) {
      sessionId = message.sessionId;
    },
    connected: (address) => leases.useSession({ address, id: sessionId }),
    disconnected: () => leases.useSession(undefined),
    assigned(set, hasChanged) {
      const hasNewDatabase = hasChanged("task") && sharedDatabases.follow(set.task.values());
      if (hasChanged("volume") || hasNewDatabase) leases.renewSoon();
    },
    stop: () => leases.stop(),
  };
  return { leases, part };
}

async function freezeTasks(deps: WorkerCore, leases: readonly HeldLease[], signal: AbortSignal) {
  const names = leases.flatMap(({ name, isTask }) => (isTask ? [] : name));
  const containerIds = leases.flatMap(({ copyId, isTask }) =>
    isTask ? containerIdOf(copyId) : [],
  );
  // The limit matters only if the daemon stalls again.
  const options = { containerIds, limitMs: startGraceMs + 5_000, signal };
  const untilAborted = async (frozen: AbortSignal) => {
    if (!frozen.aborted) await once(frozen, "abort");
  };
  await deps.runtime.freezer.whileFrozen(names, options, untilAborted).catch((error: unknown) => {
    if (!signal.aborted) throw error;
  });
}

function fenceTasks(deps: WorkerCore, name: string, step: "stop" | "kill"): void {
  const running = new Set(deps.volumes.users.runningWith(name));
  if (running.size === 0) return;
  for (const { task, status } of deps.tasks()) {
    const containerId = containerIdOf(task.id);
    if (!running.has(containerId) || isTerminal(status.state)) continue;
    deps.fenceTask(
      task.id,
      `stopped by its node, which had lost contact with the managers, because volume ${name} may be restored elsewhere`,
    );
    // It fails if the container has exited, and is repeated otherwise.
    if (step === "kill") deps.runtime.kill(containerId, "SIGKILL").catch(() => {});
  }
}
