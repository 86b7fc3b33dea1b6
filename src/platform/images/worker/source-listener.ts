import { CoalescedRun } from "../../../base/async/coalesced-run.ts";
import { errorMessage } from "../../../base/errors.ts";
import { formatHostPort, splitHostPort } from "../../../base/ip.ts";
import { workerImagePort } from "../../../model/defaults.ts";
import { type RelayDeps, serveRelay } from "../../../rpc/relay/relay-server.ts";
import { RpcServer, type RpcServerDeps } from "../../../rpc/server/rpc-server.ts";
import { type ImageSourceDeps, sourceHandlers, sourceRoles } from "./image-source.ts";

/** The host:port addresses that a node has, or would have, as a manager. */
export interface NodeAddresses {
  readonly listenAddress: string;
  readonly advertiseAddress: string;
}

export interface SourceListenerDeps extends Omit<RpcServerDeps, "clock">, RelayDeps {
  /** Adds the services that share this port. */
  readonly alsoServe: (server: RpcServer) => void;
}

/** The RPC server on which a worker serves images, volumes and the relay. Managers use their regular port instead. */
export class SourceListener {
  readonly #addresses: NodeAddresses;
  readonly #source: ImageSourceDeps;
  readonly #deps: SourceListenerDeps;
  readonly #updates = new CoalescedRun(() => this.#update());
  #server: RpcServer | undefined;
  #port = 0;
  #isStopped = false;

  constructor(addresses: NodeAddresses, source: ImageSourceDeps, deps: SourceListenerDeps) {
    this.#addresses = addresses;
    this.#source = source;
    this.#deps = deps;
  }

  /** 0 while it does not listen. */
  get port(): number {
    return this.#port;
  }

  /** Where other nodes fetch images from this one; "" when they cannot. */
  get address(): string {
    const { advertiseAddress } = this.#addresses;
    if (this.#deps.identity.current().role === "manager") return advertiseAddress;
    return this.#port === 0 ? "" : withPort(advertiseAddress, this.#port);
  }

  /** Opens or closes the port to match the node's role. If the usual port is busy, the system chooses another. */
  followRole(): Promise<void> {
    return this.#updates.request();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#updates.request();
  }

  async #update(): Promise<void> {
    const { identity, log } = this.#deps;
    if (this.#isStopped || identity.current().role === "manager") {
      await this.#server?.stop(0);
      this.#server = undefined;
      this.#port = 0;
      return;
    }
    if (this.#server !== undefined) return;
    this.#server = new RpcServer({ ...this.#deps, anonymousConnectionsMax: 0 });
    const handlers = sourceHandlers(() => this.#source);
    this.#server.add("ImageSource", handlers, sourceRoles);
    this.#deps.alsoServe(this.#server);
    serveRelay(this.#server, this.#deps);
    for (const port of [workerImagePort, 0]) {
      try {
        this.#port = await this.#server.listen(withPort(this.#addresses.listenAddress, port));
        return;
      } catch (error) {
        log.warn({ port, err: errorMessage(error) }, "cannot serve images on this port");
      }
    }
  }
}

function withPort(address: string, port: number): string {
  return formatHostPort(splitHostPort(address, 0).host, port);
}
