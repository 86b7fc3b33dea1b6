import { existsSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { CoalescedRun } from "../../base/async/coalesced-run.ts";
import type { Timer } from "../../base/clock.ts";
import { errorMessage } from "../../base/errors.ts";
import { addressOf } from "../../base/ip.ts";
import type { Logger } from "../../base/log.ts";
import type { HostProblem } from "../../network/firewall/describe-refusal.ts";
import {
  createNamespaceFile,
  namespaceExists,
  removeNamespaceFile,
} from "../../network/kernel/namespace-file.ts";
import { ConfiguredEndpoints } from "./configured-endpoints.ts";
import { FirstHandshakes } from "./first-handshakes.ts";
import {
  type DeviceSettings,
  type Peers,
  type TunnelState,
  withoutRoaming,
} from "./plan-tunnel.ts";
import { checkHost } from "./prerequisites.ts";
import { TunnelSetupError } from "./tunnel-setup-error.ts";
import { WireguardDevice, type WireguardDeviceOptions } from "./wireguard-device.ts";

/** Delay before restarting wireguard-go after it exits. */
const restartMs = 500;
const handshakePollMs = 100;
/** A peer is silent after this long without a handshake. Sessions last at most 3 minutes, and keepalives renew them. */
const silenceMs = 240_000;

export interface TunnelOptions extends WireguardDeviceOptions {
  /** Whether a service or a container publishes this UDP port, and would get the packets of other nodes. */
  readonly isPublished: (port: number) => boolean;
  readonly log: Logger;
}

/**
 * The namespace in which encrypted networks send and receive their VXLAN packets. Its only link is a WireGuard device,
 * so packets are dropped, and never sent in the clear, while that device or a key is missing.
 */
export class Tunnel {
  readonly handshakes: FirstHandshakes;
  readonly #options: TunnelOptions;
  readonly #device: WireguardDevice;
  readonly #endpoints: ConfiguredEndpoints;
  readonly #run = new CoalescedRun(() => this.#sync());
  #desired: TunnelState | undefined;
  #applied: TunnelState | undefined;
  #verify = false;
  #poll: Timer | undefined;
  #problem: HostProblem | undefined;
  #silentPeers: readonly string[] = [];

  constructor(options: TunnelOptions) {
    this.#options = options;
    this.#device = new WireguardDevice(options);
    this.#endpoints = new ConfiguredEndpoints(`${options.namespace}.endpoints`);
    this.handshakes = new FirstHandshakes({ ...options, device: this.#device });
  }

  get path(): string {
    return this.#options.namespace;
  }

  /** Why the tunnel is needed but does not work. */
  get problem(): HostProblem | undefined {
    return this.#problem;
  }

  /** The tunnel addresses of peers without a session, as of the last repair or first handshake. */
  get silentPeers(): readonly string[] {
    return this.#silentPeers;
  }

  /** Whether this node is on an encrypted network. */
  get isInUse(): boolean {
    return this.#desired !== undefined;
  }

  /** Explains why the tunnel does not or would not work on this port, with the remedy; "" if nothing blocks it. */
  async findBlocker(port: number): Promise<string> {
    if (this.#problem) return `${this.#problem.problem}: ${this.#problem.remedy}`;
    if (this.isInUse) return "";
    try {
      this.#checkUnpublished(port);
      await checkHost(port);
      return "";
    } catch (error) {
      return errorMessage(error);
    }
  }

  /** Creates the namespace if it does not exist, and returns its path. */
  ensure(): string {
    if (!namespaceExists(this.path)) {
      createNamespaceFile(this.path);
      this.#verify = true;
    }
    return this.path;
  }

  /**
   * Brings the device to `desired`, which is undefined if the managers sent no keys. `verify` rereads its state. A
   * failure is recorded in `problem` and not thrown, because the node's other networks do not depend on the tunnel.
   */
  async apply(desired: TunnelState | undefined, verify: boolean): Promise<void> {
    this.#desired = desired;
    this.#verify ||= verify;
    if (desired !== undefined) await this.#run.request();
    else
      this.#fail(
        new TunnelSetupError(
          "the leader sent no keys",
          "check that this node reaches the managers",
        ),
      );
  }

  /** Does nothing if there is no tunnel. */
  async remove(): Promise<void> {
    this.#desired = undefined;
    if (!existsSync(this.path)) return;
    await this.#run.idle();
    this.#applied = undefined;
    this.#problem = undefined;
    this.#silentPeers = [];
    await this.#device.remove();
    await this.#endpoints.remove();
    removeNamespaceFile(this.path);
  }

  async #sync(): Promise<void> {
    const desired = this.#desired;
    if (desired === undefined) return;
    try {
      this.ensure();
      const cached = this.#verify ? undefined : this.#applied;
      const configured = this.#applied?.peers ?? this.#endpoints.restore(desired.peers);
      this.#verify = false;
      this.#applied = undefined; // The device's state is unknown until this sync succeeds.
      const observed = cached ?? (await this.#observe(configured));
      const canReuseDevice =
        observed !== undefined && isDeepStrictEqual(observed.device, desired.device);
      if (!canReuseDevice) await this.#create(desired.device);
      this.#device.watch(() => this.#restart());
      const before: Peers = canReuseDevice ? observed.peers : new Map();
      await this.#device.changePeers(desired.peers, before);
      // Look for silent peers after rereading the device, and when the last pending handshake ends.
      const shouldCheckPeers = cached === undefined || this.handshakes.isBusy;
      await this.handshakes.poll(desired, before);
      if (shouldCheckPeers && !this.handshakes.isBusy) await this.#updateSilentPeers(desired.peers);
      this.#poll?.cancel();
      if (this.handshakes.isBusy) {
        this.#poll = this.#options.clock.setTimer(handshakePollMs, () => void this.#run.request());
      }
      this.#applied = desired;
      this.#problem = undefined;
      await this.#endpoints.save(desired.peers);
    } catch (error) {
      this.#fail(error);
    }
  }

  async #observe(configured: Peers): Promise<TunnelState | undefined> {
    const observed = await this.#device.observe();
    if (observed === undefined || isDeepStrictEqual(observed.peers, configured)) return observed;
    return {
      ...observed,
      peers: withoutRoaming(observed.peers, configured, await this.#connected()),
    };
  }

  async #connected(): Promise<Set<string>> {
    return new Set(await this.#device.connectedPeers(this.#options.clock.now() - silenceMs));
  }

  async #create(device: DeviceSettings): Promise<void> {
    this.#checkUnpublished(device.port);
    await this.#device.create(device);
  }

  #checkUnpublished(port: number): void {
    if (!this.#options.isPublished(port)) return;
    throw new TunnelSetupError(
      `port ${port}/udp is published by a service or container`,
      "start skepd with another --wireguard-port",
    );
  }

  async #updateSilentPeers(peers: Peers): Promise<void> {
    const connected = await this.#connected();
    this.#silentPeers = [...peers].flatMap(([key, { allowedIps }]) =>
      connected.has(key) ? [] : addressOf(allowedIps),
    );
  }

  #restart(): void {
    this.#options.log.warn({}, "wireguard-go has ended: starting it again");
    this.#options.clock.setTimer(restartMs, () => {
      this.#verify = true;
      void this.#run.request();
    });
  }

  #fail(error: unknown): void {
    const { problem, remedy } =
      error instanceof TunnelSetupError
        ? error
        : {
            problem: `WireGuard cannot be set up (${errorMessage(error)})`,
            remedy: "boot a kernel that has WireGuard, and install wireguard-tools",
          };
    if (problem !== this.#problem?.problem) {
      this.#options.log.error({ problem, remedy }, "this node cannot use encrypted networks");
    }
    const effect = "This node refuses the containers of encrypted networks.";
    this.#problem = { problem, effect, remedy };
  }
}
