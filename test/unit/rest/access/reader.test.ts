import assert from "node:assert/strict";
import { stackLabel } from "../../../../src/api/syntax/stack-label.ts";
import type { ConfigJson } from "../../../../src/api/wire/config.ts";
import type { StartedRunJson } from "../../../../src/api/wire/run.ts";
import type { ServiceJson } from "../../../../src/api/wire/service.ts";
import { must } from "../../../../src/base/assert.ts";
import { exportStack } from "../../../../src/project/export/export-stack.ts";
import { levelOf } from "../../../../src/rest/access/route-levels.ts";
import { allRoutes } from "../../../../src/rest/routes/all-routes.ts";
import { completeObject } from "../../../../src/store/object-codecs.ts";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { inject } from "../../../support/fakes/inject.ts";
import { MemoryTables, startJournal } from "../../../support/fakes/memory-journal.ts";
import { checkout, VariableStack } from "../../cli/env/variable-stack.ts";
import { GuardedApi } from "./guarded-api.ts";

const compose = `services:
  web:
    image: images.test/a:$PW
    entrypoint: [$PW]
    command: [serve, --password=$PW]
    hostname: $PW
    env_file: [web.env]
    environment: { LITERAL: planted-literal, URL: "db://ann:$PW@db" }
    labels: { a: $PW }
    healthcheck: { test: "check $PW" }
    post_start: [{ command: [$PW], environment: { A: $PW } }]
    logging: { driver: json-file, options: { tag: $PW } }
    configs: [page]
    volumes: ["share:/share"]
    x-routes: ["shop.test:80"]
    deploy: { replicas: 0, labels: { a: $PW } }
networks: { default: { labels: { a: $PW } } }
volumes: { share: { labels: { a: $PW }, driver_opts: { type: cifs, device: //nas/a, o: "password=$PW" } } }
configs: { page: { content: "is $PW" } }`;
/** The store has forgotten this value. Only a node's own objects and old tasks still have it. */
const forgotten = "planted-forgotten";
const labels = { [stackLabel]: "shop", a: forgotten };
const taskId = "t".repeat(25);

const subjects: Readonly<Record<string, string>> = {
  services: "shop_web",
  tasks: taskId,
  networks: "shop_default",
  secrets: "key",
  configs: "shop_page",
  nodes: "nodeabcdefghijklmnopqrstu",
  stacks: "shop",
  volumes: "shop_share",
  swarm: "shop_share",
  images: "busybox",
  containers: "shop_web.1",
};
const queries: Readonly<Record<string, string>> = {
  "/events": "since=1&until=3",
  "/swarm/journal": "since=0",
  "/services": "status=1",
  "/system/disks": "local=1",
  "/containers/{id}/stats": "stream=0",
  ...Object.fromEntries(
    [
      "/services/{id}",
      "/tasks/{id}",
      "/stacks/{name}",
      "/containers/{id}",
      "/swarm/runs/{name}",
    ].map((parent) => [`${parent}/logs`, "stdout=1"]),
  ),
};
/** These routes need a registry, a proxy or a repository of backups. */
const unavailable = [
  "/images/search",
  "/routes/top",
  "/swarm/backups",
  "/swarm/volumes/{name}/backups",
];

describe("the right to read", () => {
  let shop: VariableStack;
  let api: GuardedApi;
  let runName: string;

  before(async () => {
    shop = new VariableStack(await ControlDaemon.start());
    const { memory, served } = shop.daemon;
    const journal = startJournal(memory, new MemoryTables(memory.clock));
    api = new GuardedApi(
      { served: { ...served, journal: () => journal } },
      "bob: read\neu: read, deploy=eu\nonly: deploy=eu\nci: read, deploy=shop\nproxy: read, env=*",
    );
    for (const age of ["former", "live"]) {
      const files = { ".env": `PW=planted-${age}`, "web.env": `KEY=planted-key-${age}\nPIN=7` };
      await shop.skep(`deploy --yes ${checkout(compose, files)}`);
    }
    await api.allowed("root", "POST /secrets/create", { Name: "key", Data: btoa(forgotten) });
    await plantOnNode(shop.daemon);
    const command = { Detach: true, Cmd: ["psql", forgotten] };
    runName = (await api.allowed<StartedRunJson>("root", "POST /services/shop_web/run", command))
      .Name;
    const service = must(shop.view.byName("service", "shop_web"), "the service");
    const task = completeObject("task", {
      id: taskId,
      serviceId: service.id,
      serviceAnnotations: service.spec?.annotations ?? null,
      spec: service.previousSpec?.task ?? null,
      status: {
        state: "FAILED",
        err: `exec: "${forgotten}": no planted-key-former or planted-live`,
      },
    });
    memory.seed("task", task);
    const home = { nodeId: "nodeabcdefghijklmnopqrstu", copyId: "c" };
    const volume = { id: "shop_share", name: "shop_share", labels, home };
    memory.seed("volume", completeObject("volume", volume));
  });
  after(() => shop.stop());

  /** The body and headers of a response, with the configs' data decoded. */
  async function read(user: string, pattern: string): Promise<{ status: number; text: string }> {
    const path = pattern
      .replace("{number}", "1")
      .replace("runs/{name}", `runs/${runName}`)
      .replace(/\{.*?\}/, subjects[pattern.split("/")[1] ?? ""] ?? "x");
    const caller = { user, via: "tls", from: "192.0.2.1", disconnect() {} } as const;
    const request = { method: "GET", path: `${path}?${queries[pattern] ?? ""}`, caller };
    // Some routes wait for a measurement, or for the end of their time range.
    let isDone = false;
    const pending = inject(api.app, request).finally(() => {
      isDone = true;
    });
    while (!isDone) await Promise.all([api.clock.run(100), shop.daemon.memory.clock.run(100)]);
    const answer = await pending;
    const body = answer.text().replace(/(?<="Data":")[^"]*/g, atob);
    return { status: answer.status, text: JSON.stringify(answer.headers) + body };
  }

  for (const route of allRoutes.filter(({ method }) => method === "GET")) {
    it(`shows no value at ${route.pattern}`, async () => {
      for (const user of ["bob", "eu", "only"])
        assert.doesNotMatch((await read(user, route.pattern)).text, /planted|PIN=7/, user);
      // A route that fails for lack of a subject would prove nothing.
      const { status, text } = await read("bob", route.pattern);
      if (/admin|deploy/.test(levelOf(route))) assert.equal(status, 403, text);
      else assert.equal(status < 300, !unavailable.includes(route.pattern), text);
    });
  }

  for (const pattern of [
    ...["/services", "/services/{id}/revisions", "/tasks", "/configs", "/networks"],
    ...["/stacks/{name}/releases/{number}", "/containers/json", "/containers/{id}/json"],
    ...[
      "/containers/{id}/top",
      "/volumes",
      "/swarm/volumes",
      "/system/df",
      "/events",
      "/swarm/runs",
    ],
  ]) {
    it(`shows the values at ${pattern} with the right to deploy, or to read variables`, async () => {
      for (const user of ["ci", "proxy"]) assert.match((await read(user, pattern)).text, /planted/);
    });
  }

  it("shows the names of variables", async () => {
    const { Spec, PreviousSpec } = await api.allowed<ServiceJson>("bob", "GET /services/shop_web");
    for (const spec of [Spec, PreviousSpec])
      assert.deepEqual(
        spec?.TaskTemplate.ContainerSpec?.Env?.toSorted(),
        ["KEY", "LITERAL", "PIN", "URL"].map((name) => `${name}=(hidden)`),
      );
  });

  it("is enough for the compose file that the console shows", async () => {
    const list = (kind: string) => api.allowed<never[]>("bob", `GET /${kind}`);
    const [services, networks] = [await list("services"), await list("networks")];
    const [secrets, configs] = [await list("secrets"), await list("configs")];
    const text = exportStack("shop", { services, networks, secrets, configs });
    assert.match(text, /LITERAL.*\(hidden\)/);
    assert.match(text, /post.start/);
    assert.doesNotMatch(text, /planted/);
  });

  it("gives nothing that can be written back", async () => {
    const { Spec, Version } = await api.allowed<ServiceJson>("bob", "GET /services/shop_web");
    const config = await api.allowed<ConfigJson>("bob", "GET /configs/shop_page");
    for (const [line, body] of [
      [`POST /services/shop_web/update?version=${Version.Index}`, Spec],
      ["POST /services/create", { ...Spec, Name: "copy" }],
      ["POST /stacks/shop/releases", { Services: [{ Spec }] }],
      ["POST /configs/create", { ...config.Spec, Name: "copy" }],
      ["POST /configs/shop_page/versions", config.Spec],
    ] as const) {
      const answer = await api.call("root", line, body);
      assert.match(answer.text(), /\(hidden\) stands for a value/, line);
    }
  });
});

async function plantOnNode({ backend }: ControlDaemon): Promise<void> {
  const { containers, images, node, pastEvents } = backend;
  const config = { env: [`A=${forgotten}`], cmd: [forgotten], entrypoint: [forgotten], labels };
  const entry = { startMs: 0, endMs: 0, exitCode: 1, output: forgotten };
  containers[0] = {
    ...must(containers[0], "the container"),
    ...config,
    name: "shop_web.1",
    args: [forgotten, forgotten],
    error: `exec: "${forgotten}"`,
    health: { status: "unhealthy", failingStreak: 1, log: [entry] },
    log: { driver: "json-file", options: { tag: forgotten } },
  };
  const image = must(images[0], "the image");
  images[0] = { ...image, config: { ...image.config, ...config, labels: { a: forgotten } } };
  const step = { id: image.id, createdAtMs: 0, tags: [], sizeBytes: 0, comment: "" };
  node.images.history = async () => [{ ...step, createdBy: `RUN |1 A=${forgotten} make` }];
  node.containers.top = async () => ({ titles: ["PID", "CMD"], processes: [["1", forgotten]] });
  const options = { o: `password=${forgotten}` };
  await node.volumes.create({ name: "shop_share", driver: "local", labels, options });
  const action = `exec_start: ${forgotten}`;
  pastEvents.push({ type: "container", action, id: "c", attributes: labels, atMs: 2000 });
}
