import type { NodeJson } from "../../api/wire/node.ts";
import { must } from "../../base/assert.ts";
import { parseAddress } from "../../client/connection/endpoint.ts";
import type { Session } from "../session.ts";
import type { OpenHost } from "./each-host.ts";
import { type ExaminedHost, examineHosts } from "./examine-hosts.ts";
import { parseHosts } from "./host-flags.ts";
import { identityProblem } from "./host-problems.ts";
import { isNodeHealthy, sshAddressOf } from "./upgrade-order.ts";

/** Opens and caches one ssh login per node. */
export class NodeLogins {
  readonly #session: Session;
  readonly #open: OpenHost;
  readonly #user: string | undefined;
  readonly #hosts = new Map<string, Promise<ExaminedHost>>();

  /** `user` overrides the ssh user stored in each node's label. */
  constructor(
    session: Session,
    open: OpenHost,
    user?: string,
    known: readonly ExaminedHost[] = [],
  ) {
    this.#session = session;
    this.#open = open;
    this.#user = user;
    for (const host of known) this.#hosts.set(host.daemon?.nodeId ?? "", Promise.resolve(host));
  }

  /** Logs in to the node's host. Rejects if its address now belongs to a different node. */
  hostOf(node: NodeJson): Promise<ExaminedHost> {
    const host = this.#hosts.get(node.ID) ?? this.#logIn(node);
    this.#hosts.set(node.ID, host);
    return host;
  }

  /** The first healthy manager among `nodes` that accepts the login. */
  async anyManager(nodes: readonly NodeJson[]): Promise<ExaminedHost | undefined> {
    const healthyManagers = nodes.filter(
      (node) => node.Spec.Role === "manager" && isNodeHealthy(node),
    );
    for (const node of healthyManagers) {
      const host = await this.hostOf(node).catch(() => undefined);
      if (host !== undefined) return host;
    }
    return undefined;
  }

  /** A session through a manager other than `node`, if one is available. */
  async sessionWithout(node: NodeJson, nodes: readonly NodeJson[]): Promise<Session | undefined> {
    const host = await this.anyManager(nodes.filter(({ ID }) => ID !== node.ID));
    return host && { ...this.#session, client: host.remote.client };
  }

  async #logIn(node: NodeJson): Promise<ExaminedHost> {
    const context = parseAddress(this.#session.client.host);
    const contextLogin = context.kind === "ssh" ? context : undefined;
    const address = must(parseHosts([sshAddressOf(node, contextLogin ?? {})])[0], "an address");
    const examineAs = (user: string | undefined) =>
      examineHosts(this.#session, [this.#open({ ...address, user })]);
    const [found] = await examineAs(this.#user ?? address.user).catch((error: unknown) => {
      // The stored user may be the colleague who added the host, so fall back to the context's user.
      if (
        this.#user !== undefined ||
        contextLogin === undefined ||
        contextLogin.user === address.user
      )
        throw error;
      return examineAs(contextLogin.user).catch(() => Promise.reject(error));
    });
    const host = must(found, "the host");
    const problem = identityProblem(host.daemon, node);
    if (problem !== undefined) throw new Error(`${host.name}: ${problem}`);
    return host;
  }
}
