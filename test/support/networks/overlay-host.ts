import type {
  Attachment,
  NetworkState,
  SandboxOptions,
} from "../../../src/overlay/state/network-state.ts";
import type { ZoneInput } from "../builds/build-zone.ts";
import type { TestHost } from "../cluster/test-hosts.ts";
import { HostProgram } from "./host-program.ts";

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
export class OverlayHost extends HostProgram {
  constructor(host: TestHost, env?: NodeJS.ProcessEnv) {
    super(host, "overlay-host-main.js", env);
  }

  call<K extends keyof OverlayHostCalls>(
    name: K,
    ...args: Parameters<OverlayHostCalls[K]>
  ): Promise<ReturnType<OverlayHostCalls[K]>> {
    return this.ask(name, args);
  }
}
