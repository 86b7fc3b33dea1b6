import type { IncomingMessage } from "node:http";
import { Readable } from "node:stream";
import type { Clock } from "../../../src/base/clock.ts";
import { errorMessage } from "../../../src/base/errors.ts";
import { type Logger, silentLogger } from "../../../src/base/log.ts";
import type { Random } from "../../../src/base/random.ts";
import { ApiClient, type CallOptions } from "../../../src/client/connection/client.ts";
import { apiError } from "../../../src/client/connection/response-error.ts";
import { type Query, type RequestExtras, withQuery } from "../../../src/client/routes/caller.ts";
import { createControlApi } from "../../../src/manager/control/control-api.ts";
import { Leadership } from "../../../src/manager/leadership.ts";
import { backupsAmong } from "../../../src/platform/backups/model/backup-series.ts";
import type { Snapshot } from "../../../src/platform/backups/restic/output.ts";
import { createControl } from "../../../src/platform/wiring/manager/control/all-methods.ts";
import type { PlatformLeader } from "../../../src/platform/wiring/manager/platform-leader.ts";
import { platformLeader } from "../../../src/platform/wiring/manager/platform-leader.ts";
import { RestApp } from "../../../src/rest/app.ts";
import type { ProjectArchives } from "../../../src/rest/backend/project-files.ts";
import { Store } from "../../../src/store/store.ts";
import { aCluster } from "../../support/fakes/builders.ts";
import { FakeBackend } from "../../support/fakes/fake-backend.ts";
import { FakeRaft } from "../../support/fakes/fake-raft.ts";
import type { InjectResponse } from "../../support/fakes/inject.ts";
import { inject } from "../../support/fakes/inject.ts";
import { watchInvariants } from "../../support/invariants.ts";
import { managerNode } from "../cluster/manager.ts";

/** The product's leader and REST API on a log in memory, and a client of them. */
export class SimLeader extends ApiClient {
  readonly store: Store;
  readonly leadership: Leadership<PlatformLeader>;
  readonly errors: string[] = [];
  /** What the repository has. */
  readonly snapshots: Snapshot[] = [];
  /** The number of requests that wait for their answers. */
  openCalls = 0;
  /** The registry's answer. Without it, all images have the same digest. */
  digestOf: ((reference: string) => string) | undefined;
  /** The node's access to the files of projects. By default, it finds none. */
  readonly projectArchives: ProjectArchives;
  readonly #raft = new FakeRaft(1, [{ raftId: 1, nodeId: "m1", address: "m1:2377" }]);
  readonly app: RestApp;

  constructor(clock: Clock, random: Random) {
    super("unix:///simulated");
    const raft = this.#raft;
    const log: Logger = {
      ...silentLogger,
      error: (fields, text) =>
        this.errors.push(`${text}: ${errorMessage("err" in fields ? fields.err : "")}`),
      child: () => log,
    };
    const store = new Store({ proposer: raft, clock, log });
    watchInvariants(store, (err) => log.error({ err }, "an invariant is violated"));
    raft.stateMachine = store.stateMachine;
    const deps = { store, clock, random, log };
    this.store = store;
    this.leadership = new Leadership({
      ...deps,
      raft,
      nodeId: "m1",
      bootstrap: { cluster: aCluster(), node: managerNode("m1") },
      lead: platformLeader,
      takeOver: undefined,
      peers: () => [],
      onLeading() {},
    });
    const leader = () => this.leadership.added;
    const control = createControl({ ...deps, leader, async readBarrier() {} });
    const cluster = createControlApi({
      ...deps,
      local: () => control,
      leaderAddress: () => undefined,
      channels: { unary: () => Promise.reject(new Error("requests are not forwarded")) },
    });
    const { node } = new FakeBackend(deps);
    const volumeBackups = async (id: string) =>
      backupsAmong(this.snapshots, { host: "", earlierHosts: [] }).filter(
        ({ volumeId }) => id === "" || volumeId === id,
      );
    const repository = { ...node.repository, volumeBackups };
    const images: typeof node.images = {
      ...node.images,
      resolveDigest: async (reference, ...rest) => ({
        ...(await node.images.resolveDigest(reference, ...rest)),
        ...(this.digestOf && { digest: this.digestOf(reference) }),
      }),
    };
    this.projectArchives = node.projectArchives;
    const backend = { cluster, node: { ...node, repository, images } };
    this.app = new RestApp({ backend, ...deps });
  }

  /** The last tasks, and the volumes, for the report of a failure. */
  describe(): string[] {
    const view = this.store.view();
    const tasks = [...view.all("task")]
      .slice(-10)
      .map(({ serviceAnnotations, slot, nodeId, status, desiredState, kept }) =>
        [
          serviceAnnotations?.name,
          slot,
          nodeId,
          status?.state,
          desiredState,
          kept?.volumes.map(({ name }) => name),
          status?.err,
        ].join(" "),
      );
    const volumes = [...view.all("volume")].map(({ id, home, users, transfer, obstacle }) =>
      [id, home?.hostname, JSON.stringify(users), transfer?.stage, obstacle].join(" "),
    );
    return [...tasks, ...volumes];
  }

  /** Replaces all loops and sessions of the leader. */
  elect(): void {
    this.#raft.lead(1);
  }

  override get<T>(path: string, query: Query = {}): Promise<T> {
    return this.#call("GET", path, { query });
  }

  override post<T>(path: string, options: CallOptions = {}): Promise<T> {
    return this.#call("POST", path, options);
  }

  override delete<T>(path: string, query: Query = {}, extras: RequestExtras = {}): Promise<T> {
    return this.#call("DELETE", path, { ...extras, query });
  }

  override async stream(
    method: string,
    path: string,
    options: CallOptions = {},
  ): Promise<IncomingMessage> {
    return messageOf(await this.#inject(method, path, options));
  }

  async #call<T>(method: string, path: string, options: CallOptions): Promise<T> {
    const answer = await this.#inject(method, path, options);
    return (answer.body.length > 0 ? answer.json() : undefined) as T;
  }

  async #inject(method: string, route: string, options: CallOptions): Promise<InjectResponse> {
    const [path, headers] = [withQuery(route, options.query), lowerCased(options.headers)];
    this.openCalls += 1;
    const answer = await inject(this.app, { method, path, body: options.body, headers });
    this.openCalls -= 1;
    if (answer.status < 400) return answer;
    throw apiError(messageOf(answer), answer.body);
  }
}

function messageOf({ status, headers, body }: InjectResponse): IncomingMessage {
  const head = { statusCode: status, headers: lowerCased(headers) };
  return Object.assign(Readable.from([body]), head) as IncomingMessage;
}

function lowerCased(headers: Readonly<Record<string, string>> = {}): Record<string, string> {
  return Object.fromEntries(
    Object.entries(headers).map(([key, text]) => [key.toLowerCase(), text]),
  );
}
