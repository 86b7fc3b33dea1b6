import assert from "node:assert/strict";
import type { ContainerSummaryJson } from "../../../../src/api/wire/container.ts";
import type { NetworkJson } from "../../../../src/api/wire/network.ts";
import { must } from "../../../../src/base/assert.ts";
import { until } from "../../until.ts";
import {
  bound,
  type IsolatedTask,
  pathsBetween,
  published,
  staleNeighbour,
} from "./stack-paths.ts";
import { type IsolationHost, linksOf, type Place, wrongPaths } from "./try-paths.ts";

export interface TwoStacksOptions {
  /** The first is a manager. */
  readonly hosts: readonly [IsolationHost, IsolationHost];
  /** An image of busybox that both hosts have. */
  readonly image: string;
  readonly vxlanPort: number;
  /** More flags for the network that the stacks share. */
  readonly sharedFlags?: string;
  readonly timeoutMs: number;
}

/**
 * The stacks "red" and "blue", each with a task on both hosts and a published port. They share the network "shared",
 * and only blue is on the internal network "blue_inner".
 */
export class TwoStacks {
  readonly red: readonly IsolatedTask[];
  readonly blue: readonly IsolatedTask[];
  readonly #options: TwoStacksOptions;

  private constructor(options: TwoStacksOptions, red: IsolatedTask[], blue: IsolatedTask[]) {
    this.#options = options;
    this.red = red;
    this.blue = blue;
  }

  static async deploy(options: TwoStacksOptions): Promise<TwoStacks> {
    const { hosts, image, sharedFlags = "", timeoutMs } = options;
    const docker = `docker -H unix://${hosts[0].socket}`;
    const deploy = (stack: string, app: object, networks: object = {}) => {
      const file = {
        version: "3.8",
        services: { app: { image, command: ["sleep", "3600"], stop_signal: "SIGKILL", ...app } },
        networks: { shared: { external: true }, ...networks },
      };
      return `echo '${JSON.stringify(file)}' | ${docker} stack deploy --resolve-image never -c - ${stack}`;
    };
    const inner = { internal: true, ipam: { config: [{ subnet: "10.97.0.0/24" }] } };
    const blueApp = {
      networks: ["shared", "inner"],
      ports: [published, bound].map(({ port, target }) => `${port}:${target}/udp`),
      deploy: { mode: "global", labels: { "skep.host-ip": `127.0.0.1:${bound.port}/udp` } },
      // This gives it link-local addresses on networks without IPv6.
      sysctls: ["net.ipv6.conf.all.disable_ipv6=0"],
    };
    const redApp = {
      networks: { shared: { aliases: ["blue_app", "plain"] } },
      ports: ["8092:7000/udp"],
      deploy: { mode: "global" },
    };
    await hosts[0].run(`set -e
      ${docker} network create -d overlay --attachable --subnet 10.98.0.0/24 ${sharedFlags} shared
      ${deploy("blue", blueApp, { inner })}
      ${deploy("red", redApp)}`);
    const tasksOf = (stack: string) =>
      Promise.all(hosts.map((host) => taskOn(host, `${stack}_app`, timeoutMs)));
    const blue = await tasksOf("blue");
    return new TwoStacks(options, await tasksOf("red"), blue);
  }

  /** Tries from red to blue, on one host and between both, what docs/reference/security.md calls closed, and some open paths. */
  async assertIsolated(): Promise<void> {
    const { hosts, vxlanPort, timeoutMs } = this.#options;
    const network = (name: string) => apiOf<NetworkJson>(hosts[0], `/networks/${name}`);
    const [shared, inner] = await Promise.all([network("shared"), network("blue_inner")]);
    const vni = Number(inner.Options?.["com.docker.network.driver.overlay.vxlanid_list"]);
    const bridges = hosts.map((host) => ({
      host,
      namespace: `${host.execRoot}/netns/net-${shared.Id}`,
    }));
    await Promise.all(this.blue.map((task) => task.host.run(staleNeighbour(task))));
    const paths = this.red.flatMap((red) =>
      this.blue.flatMap((blue) => pathsBetween(red, blue, { vni, vxlanPort })),
    );
    assert.deepEqual(await wrongPaths(paths, [...this.blue, ...bridges], timeoutMs), []);
    await this.#assertNamesHidden();
  }

  async remove(): Promise<void> {
    const [manager] = this.#options.hosts;
    const docker = `docker -H unix://${manager.socket}`;
    await manager.run(`set -e
      ${docker} stack rm red blue
      for try in $(seq 30); do ${docker} network rm shared && exit; sleep 2; done
      exit 1`);
  }

  async #assertNamesHidden(): Promise<void> {
    const { host, id } = must(this.red[0], "a task");
    const lookUp = ["shared", "blue_inner"].map(
      (network) => `nslookup -type=a tasks.blue_app.${network}. &`,
    );
    const answers = await host.run(
      `docker -H unix://${host.socket} exec ${id} sh -c '${lookUp.join(" ")} wait'`,
    );
    assert.match(answers, /^Address: 10\.98\./m);
    assert.doesNotMatch(answers, /10\.97\./);
  }
}

/** The answer of the host's daemon to a GET request. */
export async function apiOf<T>(host: IsolationHost, path: string): Promise<T> {
  return JSON.parse(
    await host.run(`curl -fsS --unix-socket ${host.socket} http://skep${path}`),
  ) as T;
}

/** Waits for the task of a service on "shared" that publishes a port. */
export async function taskOn(
  host: IsolationHost,
  service: string,
  timeoutMs: number,
): Promise<IsolatedTask> {
  const isWanted = ({ Labels }: ContainerSummaryJson) =>
    Labels["com.docker.swarm.service.name"] === service;
  const { Id: id } = await until(
    `${service} on ${host.name}`,
    timeoutMs,
    async () => (await apiOf<ContainerSummaryJson[]>(host, "/containers/json")).find(isWanted),
    timeoutMs / 100,
  );
  const place: Place = { host, namespace: `${host.execRoot}/netns/${id}` };
  const links = await linksOf(place);
  const egress = must(links.pop(), "the link to the outside");
  const [shared, inner] = ["10.98.", "10.97."].map((start) =>
    links.find(({ ip }) => ip.startsWith(start)),
  );
  const ingress = links.find((link) => link !== shared && link !== inner);
  return {
    ...place,
    id,
    egress,
    inner,
    shared: must(shared, "the shared link"),
    ingress: must(ingress, "the ingress link"),
  };
}
