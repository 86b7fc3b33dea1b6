import { readFile } from "node:fs/promises";
import { uptime } from "node:os";
import { portsOverlap } from "../../../../api/syntax/port-addresses/port-uses.ts";
import { writeFileAtomic } from "../../../../base/atomic-file.ts";
import { portUseOf } from "../../../../model/networks/service-ports.ts";
import { atLeast } from "../../../../model/task-state.ts";
import type { HostProblem } from "../../../../network/firewall/describe-refusal.ts";
import { hostListeners, listenerPortUse } from "../../../../network/ports/listeners.ts";
import type { AssignmentSet } from "../../../../worker/agent/assignment-set.ts";
import type { ProxyDeps } from "./proxy-deps.ts";

/** Grace period before taking a released port, since its previous holder may just be restarting. */
const restartGraceMs = 15_000;
/** The same grace period after a boot, measured from the boot. */
const bootGraceMs = 120_000;
const pollMs = 3_000;

export interface PortGuardDeps extends Pick<ProxyDeps, "hostIp" | "isPublished" | "clock"> {
  /** Persists the ports held by others, because after a reboot the daemon may start before their holders do. */
  readonly file: string;
}

interface Holder {
  /** "" if the entry was loaded from disk. */
  readonly name: string;
  /** The end of the grace period, before which the proxy does not take the port. 0 for a port of the routing mesh. */
  readonly untilMs: number;
}

/** Decides which ports the proxy may bind. It never takes a port away from another program or service. */
export class PortGuard {
  readonly #deps: PortGuardDeps;
  readonly #holders = new Map<number, Holder>();
  #stored: string | undefined;
  #nextPollAtMs = 0;

  constructor(deps: PortGuardDeps) {
    this.#deps = deps;
  }

  /** Returns the subset of `ports` that the proxy may bind now. */
  async findFreePorts(
    ports: readonly number[],
    set: Pick<AssignmentSet, "service" | "task">,
  ): Promise<number[]> {
    const nowMs = this.#deps.clock.monotonic();
    if (this.#stored === undefined) await this.#load(nowMs);
    const free: number[] = [];
    for (const port of ports) {
      const service = this.#serviceAt(port, set);
      const known = this.#holders.get(port);
      // The routing mesh holds a port continuously, so no grace period is needed once it releases the port.
      if (service !== undefined) {
        this.#holders.set(port, { name: service, untilMs: 0 });
        continue;
      }
      const isInGracePeriod = known !== undefined && known.untilMs > nowMs;
      const isPollDue = this.#nextPollAtMs <= nowMs;
      if (isInGracePeriod && !isPollDue) continue;
      const cachedName = known?.untilMs ? known.name : "";
      const name = this.#taskAt(port, set) ?? (await this.#programAt(port, cachedName));
      if (name !== undefined) this.#holders.set(port, { name, untilMs: nowMs + restartGraceMs });
      else if (!isInGracePeriod) free.push(port);
    }
    if (this.#nextPollAtMs <= nowMs) this.#nextPollAtMs = nowMs + pollMs;
    for (const port of free) this.#holders.delete(port);
    await this.#store();
    return free;
  }

  /** Why the proxy does not serve the port. */
  problemOf(port: number): HostProblem {
    const name = this.#holders.get(port)?.name || "another program";
    const effect = port === 80 ? "served only by HTTPS" : "served only by HTTP, without a redirect";
    return {
      problem: `${name} keeps port ${port}/tcp`,
      effect: `While this node has its other port, routes are ${effect}.`,
      remedy: "move it to another port, or choose other nodes with skep swarm update --route-nodes",
    };
  }

  #serviceAt(port: number, set: Pick<AssignmentSet, "service">): string | undefined {
    for (const { name, ports, boundPorts } of set.service.values()) {
      const usesPort = [...ports, ...boundPorts].some(
        (config) =>
          config.publishMode === "INGRESS" && portsOverlap(portUseOf(config), this.#portUse(port)),
      );
      if (usesPort) return `the service ${name}`;
    }
    return undefined;
  }

  // A host-mode port is reserved as soon as its task is assigned, so the proxy cannot grab it before the task starts.
  #taskAt(port: number, set: Pick<AssignmentSet, "task">): string | undefined {
    for (const { desiredState, endpoint, serviceAnnotations } of set.task.values()) {
      if (atLeast(desiredState, "SHUTDOWN")) continue;
      const usesPort = endpoint?.ports.some(
        (config) =>
          config.publishMode === "HOST" && portsOverlap(portUseOf(config), this.#portUse(port)),
      );
      if (usesPort) return `the service ${serviceAnnotations?.name}`;
    }
    return undefined;
  }

  // Looking up a program's name is slow, so reuse the `known` name.
  async #programAt(port: number, known: string): Promise<string | undefined> {
    if (this.#deps.isPublished(port, this.#deps.hostIp)) return "a container";
    const find = async (withPrograms: boolean) =>
      (await hostListeners(withPrograms)).find((listener) =>
        portsOverlap(listenerPortUse(listener), this.#portUse(port)),
      );
    if ((await find(false)) === undefined) return undefined;
    return known || (await find(true))?.program || "another program";
  }

  #portUse(published: number) {
    return { protocol: "tcp", published, hostIp: this.#deps.hostIp };
  }

  async #load(nowMs: number): Promise<void> {
    this.#stored = await readFile(this.#deps.file, "utf8").catch(() => "");
    const untilMs = nowMs + Math.max(restartGraceMs, bootGraceMs - uptime() * 1000);
    for (const port of this.#stored.match(/\d+/g) ?? []) {
      this.#holders.set(Number(port), { name: "", untilMs });
    }
  }

  async #store(): Promise<void> {
    const text = [...this.#holders]
      .flatMap(([port, { untilMs }]) => (untilMs ? port : []))
      .join(" ");
    if (text === this.#stored) return;
    // On a full disk, the next call tries again.
    await writeFileAtomic(this.#deps.file, text).then(
      () => {
        this.#stored = text;
      },
      () => {},
    );
  }
}
