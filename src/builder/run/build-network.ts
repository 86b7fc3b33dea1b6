import { readFile } from "node:fs/promises";
import { ClusterError } from "../../base/errors.ts";
import { hostsText } from "../../local-networks/resolver-files.ts";
import type { BuildRequest } from "../../model/images/build-request.ts";
import { withHostGateway } from "../../model/networks/host-network.ts";
import type { ContainerNetworks } from "../../worker/containers/container-networks.ts";
import { networkKind } from "../../worker/containers/launch-network.ts";
import type { RunAction } from "../dockerfile/plan.ts";

type Networks = Pick<ContainerNetworks, "find" | "open" | "hostGatewayIps">;

/** The hostname that RUN instructions see. */
export const buildHostname = "skep-build";

/** The network of a RUN instruction. Without a namespace and the host's network, it has only a loopback interface. */
export interface BuildNetwork {
  readonly namespacePath?: string;
  readonly isHost: boolean;
  /** The content of /etc/hosts and /etc/resolv.conf. */
  readonly hosts: string;
  readonly resolvConf: string;
}

/**
 * Returns the function that gives a step its network. The first step that needs it connects the build, as a
 * standalone container with this id would be. The caller closes the sandbox. Throws NOT_FOUND for an unknown network.
 */
export function buildNetworkOpener(
  id: string,
  { networkMode, extraHosts: given }: BuildRequest,
  networks: Networks,
): (ofStep: RunAction["network"]) => Promise<BuildNetwork> {
  const extraHosts = withHostGateway(given, networks.hostGatewayIps);
  const kind = networkKind(networkMode);
  const name = `build-${id.slice(0, 12)}`;
  if (kind === "container") {
    const message = "a build cannot join the network of a container; name a network instead";
    throw new ClusterError("INVALID_ARGUMENT", message);
  }
  const hosts = hostsText(buildHostname, [{ address: "127.0.0.1" }], extraHosts, "127.0.0.1");
  const network =
    kind === "host"
      ? undefined
      : networks.find(["", "default"].includes(networkMode) ? "bridge" : networkMode);
  let sandbox: ReturnType<Networks["open"]> | undefined;
  return async (ofStep) => {
    if (ofStep === "none") return { isHost: false, hosts, resolvConf: "" };
    if (ofStep === "host" || network === undefined) return await hostNetwork(hosts);
    sandbox ??= networks.open({
      id,
      name,
      hostname: buildHostname,
      extraHosts,
      endpoints: kind === "none" ? [] : [{ network: network.id, aliases: [], ip: "", mac: "" }],
      ports: [],
      dns: [],
      dnsSearch: [],
      dnsOptions: [],
    });
    const opened = await sandbox;
    return { ...opened, namespacePath: opened.netnsPath, isHost: false };
  };
}

async function hostNetwork(hosts: string): Promise<BuildNetwork> {
  const ofHost = (path: string): Promise<string> => readFile(path, "utf8").catch(() => "");
  return {
    isHost: true,
    hosts: hosts + (await ofHost("/etc/hosts")),
    resolvConf: await ofHost("/etc/resolv.conf"),
  };
}
