import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { deserialize, serialize } from "node:v8";
import { ClusterError, errorMessage } from "../../../../base/errors.ts";
import { newId } from "../../../../base/ids.ts";
import type { Logger } from "../../../../base/log.ts";
import type { Random } from "../../../../base/random.ts";
import { skepVersion } from "../../../../base/version.ts";
import { removeWorkerSockets, workerSocket, writeFiles } from "./haproxy/folder.ts";
import type { Master } from "./haproxy/master.ts";
import { sendHaproxyCommand } from "./haproxy/send-command.ts";
import { atMostOnceServerOptions } from "./plans/at-most-once.ts";
import { planCertificateCommands, planCommands } from "./plans/commands.ts";
import { certificateFile, placeholderFile, planFiles } from "./plans/config.ts";
import type { DesiredProxyConfig } from "./plans/desired-config.ts";
import {
  initialRuntimeConfig,
  nextRuntimeConfig,
  type RuntimeConfig,
} from "./plans/runtime-config.ts";

/** With more commands for certificates than this, a reload is faster. */
const certificateCommandsMax = 400;

/** HAProxy's current worker process. Each worker has its own command socket, so commands cannot reach the wrong one. */
export interface LoadedWorker {
  readonly version: string;
  readonly socket: string;
  readonly pid: string;
  /** Extra `add server` options required by this version of HAProxy. */
  readonly serverOptions: readonly string[];
  /** The part of the configuration that only a reload can change. */
  readonly head: string;
  readonly content: RuntimeConfig;
}

export interface DriverDeps {
  readonly folder: string;
  readonly master: Pick<Master, "check"> & {
    answerOf(socket: string, line: string): Promise<{ answer: string }>;
  };
  readonly makePlaceholder: () => Promise<string>;
  readonly random: Random;
  readonly log: Logger;
}

/** Tracks and updates the configuration of HAProxy's current worker. Calls must not overlap. */
export class Driver {
  readonly #deps: DriverDeps;
  /** Undefined while the worker's state is unknown. */
  #loaded: LoadedWorker | undefined;
  /** Certificate chains that HAProxy rejected. Their hosts keep their previous certificate. */
  readonly #refused = new Set<string>();
  #lastAcceptedCertificates: RuntimeConfig["certificates"] = new Map();

  constructor(deps: DriverDeps) {
    this.#deps = deps;
  }

  get loaded(): LoadedWorker | undefined {
    return this.#loaded;
  }

  /** The hosts whose certificate HAProxy refuses. */
  refusedHosts(certificates: RuntimeConfig["certificates"]): string[] {
    if (this.#refused.size === 0) return [];
    return [...certificates.values()].flatMap(({ id, chain }) =>
      this.#refused.has(chain) ? id : [],
    );
  }

  /** Restores the state that the previous daemon saved with `handOver`, if it ran the same version. */
  async takeOver(): Promise<void> {
    const file = join(this.#deps.folder, "content");
    const saved: LoadedWorker | undefined = await readFile(file)
      .then(deserialize)
      .catch(() => undefined);
    await rm(file, { force: true });
    if (saved?.version === skepVersion) this.#loaded = saved;
    await this.verify();
  }

  async handOver(): Promise<void> {
    if (this.#loaded === undefined) return;
    await writeFile(join(this.#deps.folder, "content"), serialize(this.#loaded), { mode: 0o600 });
  }

  /** Forgets the worker if it has died, or somebody else has replaced it. */
  async verify(): Promise<void> {
    if (this.#loaded === undefined) return;
    const { socket, pid } = this.#loaded;
    const info = await sendHaproxyCommand(join(this.#deps.folder, socket), "show info").catch(
      () => "",
    );
    if (pidIn(info) === pid) return;
    this.#deps.log.warn({ pid }, "the proxy has ended or does not answer: starting it again");
    this.forget();
  }

  forget(): void {
    this.#loaded = undefined;
  }

  /** Applies a change through HAProxy's runtime API. Returns false if the change needs a reload instead. */
  async change({ head, sites, certificates }: DesiredProxyConfig): Promise<boolean> {
    const loaded = this.#loaded;
    if (loaded?.head !== head) return false;
    this.#lastAcceptedCertificates = loaded.content.certificates;
    const content = nextRuntimeConfig(loaded.content, sites, this.#usable(certificates));
    if (content === undefined) return false;
    const certificateCommands = planCertificateCommands(
      this.#lastAcceptedCertificates,
      content.certificates,
    );
    if (certificateCommands.length > certificateCommandsMax) return false;
    try {
      for (const { text, success } of [
        ...planCommands(loaded.content, content, loaded.serverOptions),
        ...certificateCommands,
      ]) {
        const response = await sendHaproxyCommand(join(this.#deps.folder, loaded.socket), text);
        if (!success.test(response))
          throw new ClusterError("INTERNAL", response.trim().slice(0, 500));
      }
    } catch (error) {
      this.#deps.log.warn({ err: errorMessage(error) }, "the proxy refuses a change: reloading it");
      this.forget();
      return false;
    }
    this.#loaded = { ...loaded, content };
    return true;
  }

  /** Writes the files, lets `launch` start or reload HAProxy, and waits for the new worker. */
  async load(desired: DesiredProxyConfig, launch: () => Promise<void>): Promise<void> {
    const { folder, master, random } = this.#deps;
    const socket = workerSocket(newId(random));
    const content = await this.#write(desired, socket);
    this.forget();
    await launch();
    const { answer: response } = await master.answerOf(socket, "show info");
    this.#loaded = {
      version: skepVersion,
      socket,
      pid: pidIn(response),
      serverOptions: atMostOnceServerOptions(response),
      head: desired.head,
      content,
    };
    this.#lastAcceptedCertificates = content.certificates;
    await removeWorkerSockets(folder, socket);
  }

  // Drops rejected certificates and retries, so that one bad certificate does not take down the other sites.
  async #write(
    { head, sites, certificates }: DesiredProxyConfig,
    socket: string,
  ): Promise<RuntimeConfig> {
    const placeholder = await this.#deps.makePlaceholder();
    for (;;) {
      const content = initialRuntimeConfig(sites, this.#usable(certificates));
      await writeFiles(
        this.#deps.folder,
        planFiles(head, content, socket).set(placeholderFile, placeholder),
      );
      const checkError = await this.#deps.master.check();
      if (checkError === "") return content;
      const rejected = [...content.certificates.values()].filter(({ id }) =>
        checkError.includes(certificateFile(id)),
      );
      if (rejected.length === 0) throw new ClusterError("INTERNAL", checkError);
      const hosts = rejected.map(({ id }) => id);
      this.#deps.log.error({ hosts, err: checkError }, "the proxy refuses certificates");
      for (const { chain } of rejected) this.#refused.add(chain);
    }
  }

  /** Replaces each rejected certificate by the host's last accepted one, or omits it if there is none. */
  #usable(certificates: RuntimeConfig["certificates"]): RuntimeConfig["certificates"] {
    if (this.#refused.size === 0) return certificates;
    return new Map(
      [...certificates].flatMap(([host, desired]) => {
        const choices = [desired, this.#lastAcceptedCertificates.get(host)];
        const usable = choices.find((choice) => choice && !this.#refused.has(choice.chain));
        return usable === undefined ? [] : [[host, usable] as const];
      }),
    );
  }
}

function pidIn(info: string): string {
  return /^Pid: (\d+)$/m.exec(info)?.[1] ?? "";
}
