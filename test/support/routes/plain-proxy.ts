import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync } from "node:fs";
import { join } from "node:path";
import { parseRoutes } from "../../../src/api/syntax/routes/route-text.ts";
import { routesLabel } from "../../../src/api/syntax/service-labels.ts";
import { must } from "../../../src/base/assert.ts";
import {
  boundPort,
  listenOn,
  socketInNamespace,
} from "../../../src/base/kernel/namespace-socket.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { systemRandom } from "../../../src/base/random.ts";
import { createPlaceholder } from "../../../src/ca/issuing/placeholder.ts";
import type { Assignment, AssignmentInput } from "../../../src/gen/skep/Assignment.ts";
import type { ProxyAssignmentInput } from "../../../src/gen/skep/ProxyAssignment.ts";
import type { RouteExtrasInput } from "../../../src/gen/skep/RouteExtras.ts";
import { routedPorts } from "../../../src/model/routes/service-routes.ts";
import { Driver } from "../../../src/platform/sites/worker/proxy/driver.ts";
import {
  createProxyFolder,
  proxyUid,
} from "../../../src/platform/sites/worker/proxy/haproxy/folder.ts";
import { sendHaproxyCommand } from "../../../src/platform/sites/worker/proxy/haproxy/send-command.ts";
import { configFile } from "../../../src/platform/sites/worker/proxy/plans/config.ts";
import { planProxyConfig } from "../../../src/platform/sites/worker/proxy/plans/desired-config.ts";
import { messageCodec } from "../../../src/rpc/load-proto.ts";
import {
  type AssignmentSet,
  emptyAssignmentSet,
} from "../../../src/worker/agent/assignment-set.ts";
import { OutsideCa } from "../certificates/site-certificates.ts";
import type { TestHost } from "../cluster/test-hosts.ts";
import { until } from "../until.ts";
import { type HaproxyVersion, haproxyCommand } from "./haproxy-programs.ts";

const loopback = "127.0.0.1";
const codec = messageCodec<AssignmentInput, Assignment>("Assignment");
const decoded = (input: AssignmentInput) => codec.decode(codec.encode(input));

export interface PlainProxyOptions {
  readonly version: HaproxyVersion;
  /** As in the label. They lead to the loopback address of the host. */
  readonly routes: string;
  readonly hasAccessLog?: boolean;
  readonly extras?: RouteExtrasInput;
  readonly settings?: ProxyAssignmentInput;
}

/** An HAProxy with Skep's configuration, but without a daemon. It listens on this process's loopback address. */
export interface PlainProxy {
  readonly ports: { readonly http: number; readonly https: number };
  readonly pid: number;
  readonly socketPath: string;
  /** The first routes, as a node gets them. */
  readonly assigned: AssignmentSet["route"];
  /** Replaces the routes by commands. */
  change(routes: string): Promise<void>;
  stop(): Promise<void>;
}

/** A host can have one at a time. */
export async function startPlainProxy(
  host: TestHost,
  options: PlainProxyOptions,
): Promise<PlainProxy> {
  const folder = join(host.stateDir, "proxy");
  await createProxyFolder(folder);
  const [http, https] = [listener(), listener()];
  const user = [`--reuid=${proxyUid}`, `--regid=${proxyUid}`, "--clear-groups", "--pdeathsig=KILL"];
  const args = [
    `--net=/run/netns/${host.name}`,
    "setpriv",
    ...user,
    ...(await haproxyCommand(options.version)),
  ];
  let [output, stop] = ["", async () => {}];
  const master = {
    check: async () => "",
    async answerOf(socket: string, line: string) {
      const answer = await until("HAProxy's start", 60_000, () => {
        assert.doesNotMatch(output, /ALERT/);
        return sendHaproxyCommand(join(folder, socket), line).catch(() => "");
      });
      return { answer };
    },
  };
  const makePlaceholder = async () => createPlaceholder(Date.now());
  const driver = new Driver({
    folder,
    master,
    makePlaceholder,
    random: systemRandom,
    log: silentLogger,
  });
  await driver.load(wantedFor(options), async () => {
    const child = spawn("nsenter", [...args, "-f", configFile], {
      cwd: folder,
      env: { PATH: process.env["PATH"], SOCKET_KIND: "fd" },
      stdio: ["ignore", "ignore", "pipe", http.fd, https.fd],
    });
    child.stderr?.on("data", (text) => {
      output += text;
    });
    const ended = once(child, "exit");
    stop = async () => {
      child.kill("SIGKILL");
      await ended;
    };
    for (const { fd } of [http, https]) closeSync(fd);
  });
  const { pid, socket } = must(driver.loaded, "a process");
  return {
    ports: { http: http.port, https: https.port },
    pid: Number(pid),
    socketPath: join(folder, socket),
    assigned: assignedFor(options),
    change: async (routes) =>
      assert.ok(await driver.change(wantedFor({ ...options, routes })), "it takes no reload"),
    stop,
  };
}

function listener(): { fd: number; port: number } {
  const fd = socketInNamespace("/proc/thread-self/ns/net", "tcp", 4);
  listenOn(fd, loopback, 0);
  return { fd, port: boundPort(fd, loopback) };
}

function assignedFor({ routes, extras = {}, hasAccessLog = false }: PlainProxyOptions) {
  const route = { id: "s", routes: parseRoutes(routes), extras, hasAccessLog };
  return new Map([["s", must(decoded({ route }).route, "routes")]]);
}

function wantedFor(options: PlainProxyOptions) {
  const { routes: label, settings = {} } = options;
  const routes = parseRoutes(label);
  const routed = { ports: routedPorts({ [routesLabel]: label }) };
  const endpoint = { taskId: "t", serviceId: "s", serving: true, address: `${loopback}/8`, routed };
  const ca = new OutsideCa();
  const certificates = routes.map(({ host: id }) => {
    const { cert: chain, key } = ca.issue({ names: [id] });
    return [id, { id, chain, key }] as const;
  });
  const set = {
    ...emptyAssignmentSet,
    route: assignedFor(options),
    endpoint: new Map([["t", must(decoded({ endpoint }).endpoint, "a task")]]),
    certificate: new Map(certificates),
  };
  const sockets = [
    { fd: 3, port: 80 },
    { fd: 4, port: 443 },
  ];
  const wanted = planProxyConfig(
    set,
    must(decoded({ proxy: settings }).proxy, "settings"),
    sockets,
  );
  // A master would execute its program again, without the loader that it may need.
  return { ...wanted, head: wanted.head.replace(/master-worker.*/, "") };
}
