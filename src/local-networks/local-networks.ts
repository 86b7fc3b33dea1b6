import { join } from "node:path";
import type { Random } from "../base/random.ts";
import type { OutboundLink } from "../network/ipv6-only/plan-outbound.ts";
import { hostNames } from "../network/names.ts";
import type { Ipv6Options } from "../network/ports/ipv6-options.ts";
import { RepairTimer } from "../network/repair-timer.ts";
import type { BipHalves, BridgeDefaults } from "./bridge-defaults.ts";
import { LocalKernel, type LocalSourceOptions } from "./local-kernel.ts";
import { defaultNetworkName } from "./local-state.ts";
import { LocalStore } from "./local-store.ts";
import { NetworkRegistry } from "./network-registry.ts";
import { outboundLinkOf } from "./outbound-link.ts";
import { SandboxRegistry } from "./sandbox-registry.ts";
import type { AddressPool } from "./subnet-pool.ts";
import { TaskLinks } from "./task-links.ts";

export interface LocalNetworksOptions extends Ipv6Options, LocalSourceOptions {
  /** Folder for state that is lost at a reboot. */
  readonly execRoot: string;
  /** Path of the user namespace that owns the sandboxes; the host's when absent. */
  readonly userNamespace?: string | undefined;
  /** Folder for state that is kept across reboots. */
  readonly dataFolder: string;
  /** Unique per daemon on this machine. */
  readonly instance: string;
  readonly pools: readonly AddressPool[];
  readonly defaults?: BridgeDefaults;
  /** The default host IP for published ports on networks other than the default one. */
  readonly otherHostIp?: string | undefined;
  readonly bip?: BipHalves | undefined;
  /** Subnets (CIDR) of the swarm; read at each use. */
  readonly avoided: () => readonly string[];
  /** Whether the swarm has published the port on this node; read at each use. */
  readonly isPublished: (protocol: "tcp" | "udp", port: number, hostIp: string) => boolean;
  readonly random: Random;
}

/**
 * The local networks of this node and the sandboxes of containers on them. They outlive the daemon, and do not depend
 * on a swarm.
 */
export class LocalNetworks {
  readonly networks: NetworkRegistry;
  readonly sandboxes: SandboxRegistry;
  readonly taskLinks: TaskLinks;
  readonly #store: LocalStore;
  readonly #kernel: LocalKernel;
  readonly #timer: RepairTimer;
  readonly #outbound: LocalNetworksOptions["outbound"];

  constructor(options: LocalNetworksOptions) {
    const { execRoot, dataFolder, instance, clock, defaults = {}, log } = options;
    const names = hostNames(instance);
    this.#timer = new RepairTimer(clock, () =>
      this.repair().catch((err: unknown) =>
        log.error({ err }, "cannot repair this node's local networks"),
      ),
    );
    const store = new LocalStore(dataFolder, log);
    const kernel = new LocalKernel({
      ...options,
      names,
      folder: join(execRoot, "netns-local"),
      mtuMax: defaults.mtu,
      networks: () => this.networks.all(),
      sandboxes: () => this.sandboxes.all(),
    });
    this.#store = store;
    this.#kernel = kernel;
    this.#outbound = options.outbound;
    const parts = { ...options, defaults, names, kernel, store };
    this.sandboxes = new SandboxRegistry({
      ...parts,
      userlandProxy: options.userlandProxy ?? true,
      defaultHostIp: (name) =>
        name === defaultNetworkName ? defaults.hostIp : options.otherHostIp,
      networks: () => this.networks,
    });
    this.networks = new NetworkRegistry({ ...parts, sandboxes: () => this.sandboxes.all() });
    this.taskLinks = new TaskLinks(this.networks, this.sandboxes);
  }

  get isHostIpv6Only(): boolean {
    return this.#outbound?.isIpv6Only ?? false;
  }

  /**
   * Restores networks and sandboxes from their files, and removes everything else of this daemon from the kernel. Call
   * this first.
   */
  async start(): Promise<void> {
    const { networks, sandboxes } = await this.#store.load();
    await this.sandboxes.load(sandboxes);
    await this.networks.load(networks);
    this.#kernel.removeStrayNamespaces();
    await this.repair();
    await this.networks.applyDaemonOptions();
    this.#timer.start();
  }

  /** Stops the periodic repair; networks and sandboxes stay. */
  async stop(): Promise<void> {
    this.#timer.stop();
    await this.#kernel.stop();
  }

  /** The path of the sandbox's network namespace. */
  path(containerId: string): string {
    return this.#kernel.path(containerId);
  }

  /** The paths of the standalone containers' network namespaces. */
  paths(): readonly string[] {
    const standalone = this.sandboxes.all().filter(({ taskNamespace }) => !taskNamespace);
    return standalone.map(({ containerId }) => this.path(containerId));
  }

  /** The links by which standalone containers reach the outside. */
  outboundLinks(): readonly OutboundLink[] {
    const { byId } = this.networks;
    return this.sandboxes
      .all()
      .flatMap((sandbox) => outboundLinkOf(this.path(sandbox.containerId), sandbox, byId) ?? []);
  }

  /** Syncs the anti-spoofing rules. Call this after `isRouter` has changed. */
  syncSourceGuards(): Promise<void> {
    return this.#kernel.sources.sync();
  }

  /** Compares the kernel with the desired state and repairs the differences; runs every 30 s. */
  async repair(): Promise<void> {
    const hostLinks = await this.networks.repair();
    await this.sandboxes.repair(hostLinks);
    await this.taskLinks.sweep();
  }
}
