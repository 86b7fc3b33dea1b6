import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { stackLabel } from "../../../../src/api/syntax/stack-label.ts";
import type { StartedRunJson } from "../../../../src/api/wire/run.ts";
import { must } from "../../../../src/base/assert.ts";
import { HttpError } from "../../../../src/rest/http/http-error.ts";
import { completeObject } from "../../../../src/store/object-codecs.ts";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { aContainer } from "../../../support/fakes/fake-containers.ts";
import { type InjectResponse, inject } from "../../../support/fakes/inject.ts";
import { MemoryTables, startJournal } from "../../../support/fakes/memory-journal.ts";
import { checkout, VariableStack } from "../../cli/env/variable-stack.ts";
import { GuardedApi } from "./guarded-api.ts";

export const stacks = ["alfa", "bravo", "pr-7"];
export const nodeId = "nodeabcdefghijklmnopqrstu";
/** The status of a request that has passed all checks, and was stopped where it would have changed something. */
export const stoppedStatus = 418;

/** A service with one object of each kind. Its names begin with the stack's, and its values contain "value-STACK". */
export interface Subject {
  /** "" for the service that is in no stack. */
  readonly stack: string;
  readonly prefix: string;
  readonly service: string;
  readonly volume: string;
  /** The service has an added capability, which needs `admin`. */
  readonly isPrivileged: boolean;
  readonly taskId: string;
  readonly containerId: string;
  readonly run: string;
}

const composeOf = (stack: string) => `services:
  web: &web
    image: images.test/${stack}_image
    command: [serve, $PW]
    environment: { PW: $PW }
    configs: [page]
    secrets: [key]
    volumes: ["data:/data"]
    x-routes: ["${stack}.test:80"]
    deploy: { replicas: 0 }
  host: { <<: *web, x-routes: [], volumes: [], cap_add: [SYS_ADMIN] }
volumes: { data: {} }
configs: { page: { content: "is $PW" } }
secrets: { key: { file: ./key } }`;

/** Three stacks and a lone service on a leader in memory. Once it is built, no request can change it. */
export class TeamWorld {
  readonly subjects: Subject[] = [];
  /** The changes that requests would have made. */
  readonly changes: string[] = [];
  readonly api: GuardedApi;
  readonly #leader: VariableStack;
  #isBuilt = false;

  private constructor(daemon: ControlDaemon) {
    this.#leader = new VariableStack(daemon);
    const journal = startJournal(daemon.memory, new MemoryTables(daemon.memory.clock));
    const { cluster, node } = daemon.served;
    node.serviceLogs = ({ serviceIds, taskIds }) => {
      const idOf = (name: string) => this.#leader.view.byName("service", name)?.id ?? "";
      const head = { atMs: 0, nanos: 0, stream: "stdout" };
      const lines = this.subjects
        .filter(
          ({ service, taskId }) => serviceIds.includes(idOf(service)) || taskIds.includes(taskId),
        )
        .map(({ service }) => ({ ...head, data: Buffer.from(`line of ${service}\n`) }));
      return Readable.from([{ context: null, lines }]);
    };
    const containers = this.#stopping(node.containers, /^(list|logs|top|stats|emit|written)/);
    const served = {
      cluster: this.#stopping(cluster, /^(get|list|watch|dryRun)/),
      node: this.#stopping({ ...node, containers }, /^(?!execIn|prepareR|init|join|leave|unlockS)/),
      journal: () => journal,
    };
    this.api = new GuardedApi({ served }, "");
  }

  static async build(): Promise<TeamWorld> {
    const world = new TeamWorld(await ControlDaemon.start());
    for (const stack of stacks) {
      const files = { ".env": `PW=value-${stack}`, key: `value-${stack}-key` };
      await world.#leader.skep(`deploy --yes -p ${stack} ${checkout(composeOf(stack), files)}`);
      for (const name of ["web", "host"]) await world.#addSubject(stack, stack, name);
    }
    await world.#addLoneService();
    world.#isBuilt = true;
    return world;
  }

  async stop(): Promise<void> {
    await this.#leader.stop();
  }

  /** Runs the clocks until the response is complete, since some routes wait for a measurement or for their range's end. */
  async call(user: string, method: string, path: string, body?: unknown): Promise<InjectResponse> {
    const ended = new AbortController();
    const caller = { user, via: "tls", from: "192.0.2.1", disconnect() {} } as const;
    const headers = { connection: "Upgrade", upgrade: "h2c" };
    const request = { method, path, body, caller, headers, signal: ended.signal };
    const pending = inject(this.api.app, request).finally(() => ended.abort());
    await Promise.race([pending, new Promise(setImmediate)]);
    for (let ms = 0; !ended.signal.aborted; ms += 100) {
      assert.ok(ms < 30_000, `${method} ${path} does not end`);
      await Promise.all([this.api.clock.run(100), this.#leader.daemon.memory.clock.run(100)]);
    }
    return await pending;
  }

  versionOf(table: "service" | "secret" | "config", name: string): number {
    return this.#leader.view.byName(table, name)?.meta?.version?.index ?? 0;
  }

  // Wraps the methods that change something.
  #stopping<T extends object>(methods: T, harmless: RegExp): T {
    return new Proxy(methods, {
      get: (_, name: string) => {
        const method = Reflect.get(methods, name);
        if (typeof method !== "function") return method;
        return (request: { isDryRun?: boolean } | undefined, ...rest: unknown[]) => {
          if (!this.#isBuilt || harmless.test(name) || request?.isDryRun)
            return method.call(methods, request, ...rest);
          this.changes.push(name);
          return Promise.reject(new HttpError(stoppedStatus, "stopped"));
        };
      },
    });
  }

  async #addLoneService(): Promise<void> {
    const create = (kind: string, body: object) =>
      this.api.allowed("root", `POST /${kind}/create`, body);
    await create("networks", { Name: "lone_default", Driver: "overlay" });
    await create("secrets", { Name: "lone_key", Data: btoa("value-lone") });
    await create("configs", { Name: "lone_page", Data: btoa("value-lone") });
    const ContainerSpec = { Image: "images.test/lone_image", Env: ["PW=value-lone"] };
    const Labels = { "skep.routes": "lone.test:80" };
    const Mode = { Replicated: { Replicas: 0 } };
    const TaskTemplate = { ContainerSpec, Networks: [{ Target: "lone_default" }] };
    await create("services", { Name: "lone_web", Labels, TaskTemplate, Mode });
    await this.#addSubject("", "lone", "web");
  }

  async #addSubject(stack: string, prefix: string, name: string): Promise<void> {
    const { memory, backend } = this.#leader.daemon;
    const service = `${prefix}_${name}`;
    const { id: serviceId, spec } = must(this.#leader.view.byName("service", service), service);
    const { length } = this.subjects;
    const [taskId, containerId] = [`${length}`.padEnd(25, "t"), `${length}`.padEnd(64, "c")];
    const task = { id: taskId, serviceId, nodeId, slot: 1, spec: spec?.task ?? null };
    const state = { status: { state: "RUNNING" }, desiredState: "RUNNING" } as const;
    const serviceAnnotations = spec?.annotations ?? null;
    memory.seed("task", completeObject("task", { ...task, ...state, serviceAnnotations }));
    const ofStack = stack ? { [stackLabel]: stack } : {};
    const labels = { ...ofStack, "com.docker.swarm.task.id": taskId, of: service };
    const container = {
      id: containerId,
      name: `${service}.1`,
      env: [`PW=value-${prefix}`],
      labels,
    };
    backend.containers.push({ ...aContainer(memory.clock.now()), ...container });
    const event = { type: "container", action: "start", id: containerId, atMs: 2_000 };
    backend.pastEvents.push({ ...event, attributes: { ...labels, name: container.name } });
    const command = { Detach: true, Cmd: ["true"] };
    // No reconciler records the users of a volume here, so a run cannot mount one.
    const runner = stack ? `${prefix}_host` : service;
    const started = await this.call("root", "POST", `/services/${runner}/run`, command);
    assert.equal(started.status, 201, started.text());
    const { Name } = started.json() as StartedRunJson;
    // With an underscore, the lone service's volume would belong to a stack of that name.
    const volume = stack ? `${stack}_data` : "lone-data";
    const record = { id: volume, name: volume, labels: ofStack, home: { nodeId, copyId: "c" } };
    if (name === "web") memory.seed("volume", completeObject("volume", record));
    const isPrivileged = name === "host";
    this.subjects.push({
      stack,
      prefix,
      service,
      volume,
      isPrivileged,
      taskId,
      containerId,
      run: Name,
    });
  }
}
