import { networkInterfaces } from "node:os";
import { isDeepStrictEqual } from "node:util";
import { CoalescedRun } from "../../../../base/async/coalesced-run.ts";
import { sleep, type Timer } from "../../../../base/clock.ts";
import { errorMessage } from "../../../../base/errors.ts";
import type { FloatingOrder } from "../../../../gen/skep/FloatingOrder.ts";
import type { FloatingReport } from "../../../../gen/skep/FloatingReport.ts";
import type { NodeDescription } from "../../../../gen/skep/NodeDescription.ts";
import { type AddressControllerDeps, FloatingAddressController } from "./address-controller.ts";
import type { LinkAddress } from "./choose-link.ts";
import { listAssignedAddresses } from "./host-addresses.ts";
import { roundMs } from "./next-step.ts";
import { installYieldRules, removeYieldRules } from "./yield-rules.ts";

/** Per role, how long a shutdown waits: for the leader to choose another node, then for the address to move there. */
const handOverMs = { FLOATING_STANDBY: 0, FLOATING_HOLDER: 3_000, FLOATING_LEAVING: 90_000 };
const pollMs = 50;

export interface NodeAddressesDeps extends AddressControllerDeps {
  /** Called when the reports have changed. */
  readonly onReports: () => void;
}

/** Manages the floating IP addresses of this node. Runs no timer while there are none. */
export class NodeAddresses {
  readonly #deps: NodeAddressesDeps;
  readonly #controllers = new Map<string, FloatingAddressController>();
  readonly #run = new CoalescedRun(() => this.#reconcile());
  /** Undefined until the leader sends commands, or the addresses left by the previous daemon run are read. */
  #commands: readonly FloatingOrder[] | undefined;
  #reports: FloatingReport[] = [];
  #timer: Timer | undefined;
  #hasAdopted = false;
  #isStopped = false;

  constructor(deps: NodeAddressesDeps) {
    this.#deps = deps;
  }

  /** Takes over the addresses that an earlier daemon has left. */
  start(): void {
    void this.#run.request();
  }

  describe(): Pick<NodeDescription, "floating"> {
    return this.#reports.length === 0 ? {} : { floating: { reports: this.#reports } };
  }

  holds(ip: string): boolean {
    return this.#controllers.get(ip)?.isHeld === true;
  }

  follow(commands: readonly FloatingOrder[]): void {
    if (isDeepStrictEqual(commands, this.#commands)) return;
    this.#commands = commands;
    void this.#run.request();
  }

  /**
   * On host shutdown: waits until the addresses have moved to other nodes or the wait times out, then releases them.
   */
  async handOver(): Promise<void> {
    const { clock, hasSession } = this.#deps;
    const startMs = clock.monotonic();
    const isAwaited = ({ role }: FloatingOrder) => clock.monotonic() - startMs < handOverMs[role];
    while (hasSession() && this.#commands?.some(isAwaited)) await sleep(clock, pollMs);
    await this.remove();
  }

  /** On daemon stop: leaves the addresses assigned. The host replies for them until another host announces them. */
  async stop(): Promise<void> {
    await this.#stopReconciling();
    for (const { ip, hasHook } of this.#commands ?? []) {
      // An address with a hook is routed by the hosting provider, so announcements do not move it.
      if (this.holds(ip) && !hasHook)
        await installYieldRules(ip).catch((error) => this.#warn(error));
    }
  }

  /** Gives up all addresses for good. */
  async remove(): Promise<void> {
    await this.#stopReconciling();
    await this.#removeAllBut([]).catch((error: unknown) => this.#warn(error));
  }

  async #stopReconciling(): Promise<void> {
    this.#isStopped = true;
    await this.#run.idle();
    this.#timer?.cancel();
    for (const controller of this.#controllers.values()) controller.stop();
  }

  async #reconcile(): Promise<void> {
    if (this.#isStopped) return;
    this.#timer?.cancel();
    await this.#applyCommands().catch((error: unknown) => this.#warn(error));
    if (this.#controllers.size === 0 && !this.#commands?.length) return;
    this.#timer = this.#deps.clock.setTimer(roundMs, () => void this.#run.request());
  }

  async #applyCommands(): Promise<void> {
    if (!this.#hasAdopted) await this.#adopt();
    const commands = this.#commands ?? [];
    const hostAddresses = linkAddresses();
    const reports = await Promise.all(
      commands.map((command) => {
        const controller =
          this.#controllers.get(command.ip) ??
          new FloatingAddressController(command.ip, this.#deps);
        this.#controllers.set(command.ip, controller);
        return controller.reconcile(command, hostAddresses);
      }),
    );
    await this.#removeAllBut(commands);
    if (isDeepStrictEqual(reports, this.#reports)) return;
    this.#reports = reports;
    this.#deps.onReports();
  }

  async #adopt(): Promise<void> {
    const assigned = await listAssignedAddresses();
    for (const address of assigned)
      this.#controllers.set(
        address.ip,
        new FloatingAddressController(address.ip, this.#deps, address),
      );
    for (const { ip } of assigned) await removeYieldRules(ip).catch((error) => this.#warn(error));
    const role = "FLOATING_HOLDER";
    this.#commands ??= assigned.map(({ ip, hasHook }) => ({ ip, hasHook, role, checkId: "" }));
    this.#hasAdopted = true;
  }

  async #removeAllBut(commands: readonly FloatingOrder[]): Promise<void> {
    for (const [ip, controller] of this.#controllers) {
      if (commands.some((command) => command.ip === ip)) continue;
      await controller.remove();
      this.#controllers.delete(ip);
    }
  }

  #warn(error: unknown): void {
    this.#deps.log.warn({ err: errorMessage(error) }, "cannot update the floating addresses");
  }
}

// An address with a label is listed under a name such as "eth0:1".
function linkAddresses(): LinkAddress[] {
  return Object.entries(networkInterfaces()).flatMap(([name, entries = []]) =>
    entries.map((entry) => ({ ...entry, link: name.replace(/:.*/, "") })),
  );
}
