import { readFile } from "node:fs/promises";
import { ClusterError } from "../base/errors.ts";
import type { BuildNetwork } from "../image/build/buildah/build-flags.ts";
import { buildHostname } from "../image/build/buildah/buildah.ts";
import { hostsText } from "../local-networks/resolver-files.ts";
import type { BuildRequest } from "../model/images/build-request.ts";
import { withHostGateway } from "../model/networks/host-network.ts";
import type { ContainerNetworks } from "../worker/containers/container-networks.ts";
import { networkKind } from "../worker/containers/launch-network.ts";

type Networks = Pick<ContainerNetworks, "find" | "open" | "hostGatewayIps">;

/**
 * Returns the function that connects a build to its network, as a standalone container with this id would be. The
 * caller closes the sandbox. Throws NOT_FOUND for an unknown network.
 */
export function buildNetworkOpener(
  id: string,
  { networkMode, extraHosts: given }: BuildRequest,
  networks: Networks,
): () => Promise<BuildNetwork> {
  const extraHosts = withHostGateway(given, networks.hostGatewayIps);
  const kind = networkKind(networkMode);
  const name = `build-${id.slice(0, 12)}`;
  if (kind === "container") {
    const message = "a build cannot join the network of a container; name a network instead";
    throw new ClusterError("INVALID_ARGUMENT", message);
  }
  if (kind === "host") return () => hostNetwork(extraHosts);
  const network = networks.find(["", "default"].includes(networkMode) ? "bridge" : networkMode);
  return async () => {
    const { netnsPath, hosts, resolvConf } = await networks.open({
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
    return { namespace: netnsPath, hosts, resolvConf };
  };
}

async function hostNetwork(extraHosts: BuildRequest["extraHosts"]): Promise<BuildNetwork> {
  const ofHost = (path: string): Promise<string> => readFile(path, "utf8").catch(() => "");
  return {
    namespace: "host",
    hosts:
      hostsText(buildHostname, [{ address: "127.0.0.1" }], extraHosts, "127.0.0.1") +
      (await ofHost("/etc/hosts")),
    resolvConf: await ofHost("/etc/resolv.conf"),
  };
}
