import { isDeepStrictEqual } from "node:util";
import { CoalescedRun } from "../../base/async/coalesced-run.ts";
import type { Logger } from "../../base/log.ts";
import type { Namespace } from "../kernel/commands.ts";
import type { Chain } from "../kernel/plan-table.ts";
import { RuleTable } from "../kernel/rule-table.ts";
import { type MetadataOptions, markedPacketRules, planMetadataMarks } from "./metadata-rules.ts";
import { type BridgePort, planSourceRules } from "./source-rules.ts";

export interface RouterOptions {
  /** Whether the namespace at this path is a router, and so exempt from source address checks; read at each use. */
  readonly isRouter?: ((namespacePath: string) => boolean) | undefined;
}

export interface SourceGuardOptions extends MetadataOptions {
  /** The namespace of the bridges. */
  readonly namespace: Namespace;
  readonly table: string;
  /** The ports, including those whose links are about to be made; read at each sync. */
  readonly ports: () => readonly BridgePort[];
  readonly log: Logger;
}

/** Restricts each bridge port to its own source MAC and IP addresses, and keeps it from the cloud's metadata service. */
export class SourceGuard {
  readonly #options: SourceGuardOptions;
  readonly #table: RuleTable;
  /** Rejects the packets that `#table` marks. Only the bridges of the host lead to a metadata service. */
  readonly #rejections: RuleTable | undefined;
  readonly #run = new CoalescedRun(() => this.#apply());
  /** The ports whose rules are in place, by their links; undefined if unknown. */
  #guarded: ReadonlyMap<string, BridgePort> | undefined;
  #verify = false;
  #isFailing = false;

  constructor(options: SourceGuardOptions) {
    this.#options = options;
    this.#table = new RuleTable(options.namespace, options.table, "bridge");
    this.#rejections =
      options.metadataAddresses && new RuleTable(options.namespace, options.table, "inet");
  }

  /**
   * Resolves once every port has its rules. Rules for deleted links are harmless, and stay until the next change or
   * `verify`. A failure is only logged, because not every kernel supports nftables for bridges.
   */
  sync(verify = false): Promise<void> {
    this.#verify ||= verify;
    return this.#run.request();
  }

  idle(): Promise<void> {
    return this.#run.idle();
  }

  async #apply(): Promise<void> {
    const verify = this.#verify;
    this.#verify = false;
    const ports = this.#options.ports();
    if (!verify && ports.every((port) => isDeepStrictEqual(this.#guarded?.get(port.link), port)))
      return;
    const guarded = ports.filter(({ isRouter }) => !isRouter);
    const marks = planMetadataMarks(
      ports.filter(({ blocksMetadata }) => blocksMetadata).map(({ link }) => link),
      this.#options.metadataAddresses ?? [],
    );
    this.#guarded = undefined;
    try {
      await syncTable(
        this.#table,
        [...(guarded.length === 0 ? [] : planSourceRules(guarded)), ...marks],
        verify,
      );
      if (this.#rejections)
        await syncTable(this.#rejections, marks.length === 0 ? [] : markedPacketRules, verify);
      this.#guarded = new Map(ports.map((port) => [port.link, port]));
      this.#isFailing = false;
    } catch (err) {
      if (!this.#isFailing) {
        this.#options.log.warn(
          { err },
          "containers can send with the addresses of their neighbours, and reach the cloud's metadata service",
        );
      }
      this.#isFailing = true;
    }
  }
}

async function syncTable(
  table: RuleTable,
  chains: readonly Chain[],
  verify: boolean,
): Promise<void> {
  if (verify) await table.detectDrift();
  await (chains.length === 0 ? table.remove() : table.apply(chains));
}
