import { join } from "node:path";
import { must } from "../../src/base/assert.ts";
import { addressOf } from "../../src/base/ip.ts";
import {
  docker,
  getJson,
  serviceOf,
  skep,
  type TestCluster,
} from "../../test/support/cluster/test-cluster.ts";
import { TestDaemon } from "../../test/support/cluster/test-daemon.ts";
import { createOverlay, networkTasks } from "../../test/support/networks/network-services.ts";
import { streamPort } from "./traffic.ts";

export const image = { tag: "idle:1", cmd: ["/bin/sleep", "3600"] };
export const publishedPort = 15_201;

/** The namespaces of a client on the first node and a server on the second, and the server's addresses. */
export interface Services {
  readonly client: string;
  readonly server: string;
  readonly plain: string;
  readonly encrypted: string;
  readonly vip: string;
}

/** Runs the services "client" and "server" on a plain and an encrypted network. */
export async function startServices(cluster: TestCluster): Promise<Services> {
  await createOverlay(cluster, "plain");
  await createOverlay(cluster, "secure", { encrypted: "" });
  const start = async (name: string, flags: string) => {
    const create = `service create -d --no-resolve-image --name ${name} --network plain --network secure ${flags} ${image.tag}`;
    await skep(cluster.first, ...create.split(" "));
    return must((await networkTasks(cluster, name, 1))[0], name);
  };
  const [client, server] = await Promise.all([
    start("client", "--constraint node.role==manager"),
    start("server", `--constraint node.role==worker -p ${publishedPort}:${streamPort}`),
  ]);
  const { Id } = await getJson<{ Id: string }>(cluster.first, "/networks/plain");
  const { Endpoint } = await serviceOf(cluster.first, "server");
  const vip = Endpoint?.VirtualIPs?.find(({ NetworkID }) => NetworkID === Id)?.Addr;
  return {
    client: `/proc/${client.pid}/ns/net`,
    server: `/proc/${server.pid}/ns/net`,
    plain: must(server.addresses["plain"], "the plain address"),
    encrypted: must(server.addresses["secure"], "the encrypted address"),
    vip: addressOf(must(vip, "the virtual IP")),
  };
}

/** Starts a Docker Engine on the host, with a container "server" on a network of its own. */
export async function startDocker(
  cluster: TestCluster,
  host: TestDaemon["host"],
): Promise<{ daemon: TestDaemon; client: string }> {
  const daemon = new TestDaemon(host, "dockerd");
  await daemon.start();
  await docker(daemon, "load", "-i", join(cluster.first.host.stateDir, "image0.tar"));
  await docker(daemon, "network", "create", "plain");
  await docker(daemon, "run", "-d", "--name", "server", "--network", "plain", image.tag);
  const { State } = await getJson<{ State: { Pid: number } }>(daemon, "/containers/server/json");
  return { daemon, client: `/proc/${State.Pid}/ns/net` };
}
