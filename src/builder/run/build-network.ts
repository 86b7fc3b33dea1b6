import { readFile } from "node:fs/promises";
import { invalidArgument } from "../../base/errors.ts";
import { hostsText } from "../../local-networks/resolver-files.ts";
import type { BuildRequest } from "../../model/images/build-request.ts";
import { withHostGateway } from "../../model/networks/host-network.ts";
import type { ContainerNetworks } from "../../worker/containers/container-networks.ts";
import { networkKind } from "../../worker/containers/launch-network.ts";
import type { RunAction } from "../dockerfile/plan.ts";

type Networks = Pick<ContainerNetworks, "find" | "open" | "close" | "hostGatewayIps">;

/** The hostname that RUN instructions see. */
export const buildHostname = "skep-build";

/** The network of a RUN instruction. With neither `namespacePath` nor `isHost`, it has only a loopback interface. */
export interface BuildNetwork {
  readonly namespacePath?: string;
  readonly isHost: boolean;
  /** The content of /etc/hosts and /etc/resolv.conf. */
  readonly hosts: string;
  readonly resolvConf: string;
}

/**
 * A pool of network sandboxes for one build. Concurrent steps get separate sandboxes, so that they do not share
 * localhost. Sandboxes are connected like standalone containers, which is slow, so later steps reuse them.
 */
export class BuildNetworks {
  readonly #networks: Networks;
  readonly #newId: () => string;
  readonly #extraHosts: readonly string[];
  readonly #blocksMetadata: boolean;
  /** Undefined for the host's network. */
  readonly #networkIds: readonly string[] | undefined;
  readonly #sandboxes = new Map<string, Promise<BuildNetwork>>();
  readonly #idle: Promise<BuildNetwork>[] = [];

  /** Throws NOT_FOUND for an unknown network. */
  constructor(
    { networkMode, extraHosts }: Pick<BuildRequest, "networkMode" | "extraHosts">,
    networks: Networks,
    newId: () => string,
    allowsMetadata = false,
  ) {
    this.#blocksMetadata = !allowsMetadata;
    this.#networks = networks;
    this.#newId = newId;
    this.#extraHosts = withHostGateway(extraHosts, networks.hostGatewayIps);
    const kind = networkKind(networkMode);
    if (kind === "container") {
      const message = "a build cannot join the network of a container; name a network instead";
      throw invalidArgument(message);
    }
    const name = ["", "default"].includes(networkMode) ? "bridge" : networkMode;
    if (kind !== "host") this.#networkIds = kind === "none" ? [] : [networks.find(name).id];
  }

  /** Starts creating the first sandbox in the background. Any error surfaces in the step that uses it. */
  prepare(): void {
    if (this.#networkIds && this.#sandboxes.size === 0)
      this.#idle.push(this.#open(this.#networkIds));
  }

  async with<T>(
    stepNetwork: RunAction["network"],
    run: (network: BuildNetwork) => Promise<T>,
  ): Promise<T> {
    const hosts = hostsText(
      buildHostname,
      [{ address: "127.0.0.1" }],
      this.#extraHosts,
      "127.0.0.1",
    );
    if (stepNetwork === "none") return await run({ isHost: false, hosts, resolvConf: "" });
    if (stepNetwork === "host" || !this.#networkIds) return await run(await hostNetwork(hosts));
    const sandbox = this.#idle.pop() ?? this.#open(this.#networkIds);
    return await run(await sandbox).finally(() => this.#idle.push(sandbox));
  }

  async close(): Promise<void> {
    await Promise.allSettled(this.#sandboxes.values());
    await Promise.all([...this.#sandboxes.keys()].map((id) => this.#networks.close(id)));
  }

  #open(networkIds: readonly string[]): Promise<BuildNetwork> {
    const id = this.#newId();
    const opened = this.#networks.open({
      id,
      name: `build-${id.slice(0, 12)}`,
      hostname: buildHostname,
      extraHosts: this.#extraHosts,
      endpoints: networkIds.map((network) => ({ network, aliases: [], ip: "", mac: "" })),
      ports: [],
      dns: [],
      dnsSearch: [],
      dnsOptions: [],
      blocksMetadata: this.#blocksMetadata,
    });
    const sandbox = opened.then((result) => ({
      ...result,
      namespacePath: result.netnsPath,
      isHost: false,
    }));
    sandbox.catch(() => {}); // Avoid an unhandled rejection before a step awaits it.
    this.#sandboxes.set(id, sandbox);
    return sandbox;
  }
}

async function hostNetwork(hosts: string): Promise<BuildNetwork> {
  const readHostFile = (path: string): Promise<string> => readFile(path, "utf8").catch(() => "");
  return {
    isHost: true,
    hosts: hosts + (await readHostFile("/etc/hosts")),
    resolvConf: await readHostFile("/etc/resolv.conf"),
  };
}
