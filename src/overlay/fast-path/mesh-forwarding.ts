import { release } from "node:os";
import { isDeepStrictEqual } from "node:util";
import { CoalescedRun } from "../../base/async/coalesced-run.ts";
import { addressOf } from "../../base/ip.ts";
import { hasMapEntries, linkIndex } from "../../base/kernel/bpf.ts";
import type { Logger } from "../../base/log.ts";
import { setSysctls } from "../../network/kernel/commands.ts";
import { ingressUplink, networkVxlan } from "../../network/names.ts";
import { copyHostTimeouts } from "./bypassed-flows.ts";
import { type FastPathOptions, LoadedPrograms, supportsFastPath } from "./loaded-programs.ts";
import { flowMap, learningProgram, replyProgram, requestProgram } from "./mesh-programs.ts";

/** The ingress network's namespace, and the addresses between which it forwards. */
export interface MeshEnds {
  readonly namespacePath: string;
  /** The node's address on the ingress network. */
  readonly nodeAddress: string;
  /** The namespace's end of the link to the host, and the host's end. */
  readonly entry: string;
  readonly gateway: string;
}

/** Forwards large TCP connections between the host and tasks on other nodes, past the ingress network's rules. */
export class MeshForwarding {
  readonly #programs: LoadedPrograms;
  readonly #log: Logger;
  readonly #review = new CoalescedRun(() => this.#reviewFlows());
  #path: string | undefined;
  #targets: ReadonlySet<string> = new Set();
  /** The addresses and link indexes that are part of the loaded programs. */
  #loaded: (MeshEnds & { readonly uplink: number; readonly vxlan: number }) | undefined;
  /** Has an entry for good once a connection has taken the loaded programs. */
  #clientsMap: number | undefined;
  /** Whether the last review found connections, which may have taken the programs of an earlier daemon. */
  #hadFlows = true;

  constructor(options: FastPathOptions) {
    this.#programs = new LoadedPrograms(options);
    this.#log = options.log;
  }

  /** Call this after the link and the rules are in place, at each change of the tasks and at each repair. */
  update(link: MeshEnds, targets: ReadonlySet<string>, isRepair: boolean): void {
    // Each review walks the kernel's whole table. A stale entry does harm only if its task has left.
    const hasLost = [...this.#targets].some((target) => !targets.has(target));
    const isDue =
      this.#path !== link.namespacePath || ((isRepair || hasLost) && this.#mayHaveFlows());
    this.#load(link);
    this.#targets = targets;
    this.#path = link.namespacePath;
    // Even if the fast path is off, connections may have taken it under an earlier daemon.
    if (isDue && supportsFastPath(release())) void this.#review.request();
  }

  unload(): void {
    this.#path = undefined;
    this.#loaded = undefined;
    this.#clientsMap = undefined;
    this.#programs.unload();
  }

  #mayHaveFlows(): boolean {
    const map = this.#clientsMap;
    return this.#hadFlows || map === undefined || hasMapEntries(map, flowMap);
  }

  #load(link: MeshEnds): void {
    const programs = this.#programs;
    programs.change(link.namespacePath, () => {
      const [uplink, vxlan] = [linkIndex(ingressUplink), linkIndex(networkVxlan)];
      const wanted = { ...link, uplink, vxlan };
      if (isDeepStrictEqual(wanted, this.#loaded)) return;
      this.unload();
      if (uplink === 0 || vxlan === 0) return;
      setSysctls(link.namespacePath, {
        // The priority carries a reply's ports from one program to the next.
        "ipv4/ip_forward_update_priority": "0",
        // Conntrack cannot know the sequence numbers here. That of the host checks them.
        "netfilter/nf_conntrack_tcp_be_liberal": "1",
        "netfilter/nf_conntrack_tcp_ignore_invalid_rst": "1",
      });
      const clients = { link: uplink, address: link.entry, map: programs.createMap(flowMap) };
      const tasks = {
        link: vxlan,
        address: addressOf(link.nodeAddress),
        map: programs.createMap(flowMap),
      };
      programs.attach(uplink, "ingress", requestProgram(clients, tasks));
      programs.attach(uplink, "egress", learningProgram(clients, tasks));
      programs.attach(vxlan, "ingress", replyProgram(clients, tasks, link.gateway));
      this.#loaded = wanted;
      this.#clientsMap = clients.map;
    });
  }

  async #reviewFlows(): Promise<void> {
    const path = this.#path;
    if (path === undefined) return;
    this.#hadFlows = true;
    try {
      this.#hadFlows = (await copyHostTimeouts(path)) > 0;
    } catch (err) {
      if (path === this.#path)
        this.#log.warn({ err }, "cannot review the connections on the fast path");
    }
  }
}
