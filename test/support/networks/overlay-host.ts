import type { ChildProcess } from "node:child_process";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import type {
  Attachment,
  NetworkState,
  SandboxOptions,
} from "../../../src/overlay/state/network-state.ts";
import type { ZoneInput } from "../builds/build-zone.ts";
import type { TestHost } from "../cluster/test-hosts.ts";

/** The calls of the program `overlay-host-main.ts`. */
export interface OverlayHostCalls {
  start(options: {
    execRoot: string;
    dataPathAddress: string;
    upstreams: string[];
    fastPath?: boolean;
  }): void;
  apply(state: NetworkState): void;
  createSandbox(request: { id: string; attachments: Attachment[]; options: SandboxOptions }): {
    namespacePath: string;
    bridgeAddress?: string;
  };
  removeSandbox(id: string): void;
  sandboxes(): { id: string; path: string }[];
  repair(): void;
  addNames(request: { id: string; path: string; zone: ZoneInput }): void;
  portHolders(): string[];
  removeAll(): void;
}

/** An Overlay and a DnsServer in their own process on a test host. */
export class OverlayHost {
  readonly host: TestHost;
  readonly #child: ChildProcess;
  readonly #waiting = new Map<
    number,
    { resolve(value: unknown): void; reject(error: Error): void }
  >();
  #sequence = 0;

  constructor(host: TestHost, env: NodeJS.ProcessEnv = process.env) {
    this.host = host;
    const main = join(dirname(fileURLToPath(import.meta.url)), "overlay-host-main.js");
    this.#child = host.spawn(process.execPath, [main], {
      stdio: ["ignore", "inherit", "inherit", "ipc"],
      env,
    });
    this.#child.on("message", (message) => {
      const { id, value, error } = message as { id: number; value: unknown; error?: string };
      const waiting = this.#waiting.get(id);
      this.#waiting.delete(id);
      if (error === undefined) waiting?.resolve(value);
      else waiting?.reject(new Error(error));
    });
    this.#child.on("exit", () => {
      for (const { reject } of this.#waiting.values()) reject(new Error("overlay host exited"));
      this.#waiting.clear();
    });
  }

  call<K extends keyof OverlayHostCalls>(
    name: K,
    ...args: Parameters<OverlayHostCalls[K]>
  ): Promise<ReturnType<OverlayHostCalls[K]>> {
    this.#sequence += 1;
    const id = this.#sequence;
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, {
        resolve: (value) => resolve(value as ReturnType<OverlayHostCalls[K]>),
        reject,
      });
      // With a callback, writing to a program that has ended does not emit an unhandled error.
      this.#child.send({ id, name, argument: args[0] }, (error) => {
        if (error) reject(error);
      });
    });
  }

  /** Kills the process, like a daemon that crashes. */
  async kill(): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    await new Promise<void>((resolve) => {
      this.#child.once("exit", () => resolve());
      this.#child.kill("SIGKILL");
    });
  }
}
