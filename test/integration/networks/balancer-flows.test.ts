import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { bindInNamespace } from "../../../src/base/kernel/namespace-socket.ts";
import { runIn } from "../../../src/network/kernel/commands.ts";
import type { ServicePort } from "../../../src/overlay/state/network-state.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { connectFrom } from "../../support/networks/connect-from.ts";
import { OverlayHost } from "../../support/networks/overlay-host.ts";
import { until } from "../../support/until.ts";

const networkId = "mesh";
const virtualIp = "10.6.0.5";
const addresses = { a: "10.6.0.10/24", b: "10.6.0.11/24", client: "10.6.0.20/24" };
const tcp: ServicePort = { protocol: "tcp", published: 9080, target: 80, mode: "ingress" };
const udp: ServicePort = { ...tcp, protocol: "udp" };

describe("connections and UDP flows through load balancers", function () {
  this.timeout(60_000);
  let made: TestNetwork;
  let overlay: OverlayHost;
  /** Network namespaces: of the node, of another host, and of the sandboxes. */
  const paths = { node: "", outside: "", a: "", b: "", client: "" };
  const closers: (() => void)[] = [];
  let nodeIp = "";
  let outsideIp = "";

  before(async () => {
    made = await createHosts(2);
    const [node, outside] = made.hosts;
    assert.ok(node !== undefined && outside !== undefined);
    [nodeIp, outsideIp] = [node.ip, outside.ip];
    paths.node = `/run/netns/${node.name}`;
    paths.outside = `/run/netns/${outside.name}`;
    overlay = new OverlayHost(node);
    await overlay.call("start", {
      execRoot: node.stateDir,
      dataPathAddress: nodeIp,
      upstreams: [],
    });
    await apply([]);
    for (const id of ["a", "b", "client"] as const) {
      const attachments = [{ networkId, address: addresses[id] }];
      const options = { hostPorts: [], external: true };
      paths[id] = (await overlay.call("createSandbox", { id, attachments, options })).namespacePath;
    }
  });

  beforeEach(async () => {
    await apply([]);
    for (const name of ["a", "b"] as const) serve(name, "0.0.0.0", 80);
  });

  afterEach(() => {
    for (const close of closers.splice(0)) close();
  });

  after(async () => {
    await overlay?.call("removeAll").catch(() => {});
    await overlay?.kill();
    await made?.destroy();
  });

  it("serve UDP senders that are older than the service, also after it was away", async () => {
    const senders = [
      keepSending(paths.outside, nodeIp, 9080),
      keepSending(paths.node, nodeIp, 9080),
      keepSending(paths.node, "127.0.0.1", 9080),
      keepSending(paths.client, virtualIp, 80),
    ];
    for (const [name, portsMeanwhile] of [
      ["a", []],
      ["b", [udp]],
      ["a", []],
    ] as const) {
      await apply(portsMeanwhile);
      const counts = senders.map(({ sent }) => sent);
      await until("datagrams without a receiver", 20_000, () =>
        senders.every(({ sent }, index) => sent > (counts[index] ?? 0)),
      );
      await apply([udp], name);
      await until(`answers of ${name}`, 20_000, () => senders.every(({ last }) => last === name));
    }
  });

  it("leave a task that has stopped serving, also among many other flows", async () => {
    await apply([udp], "a");
    const others = "for port in {1..600}; do echo >/dev/udp/127.0.0.1/$port; done; true";
    await runIn(paths.client, "bash", ["-c", others]);
    const sender = keepSending(paths.client, virtualIp, 80);
    await until("an answer of a", 20_000, () => sender.last === "a");
    await apply([udp], "b");
    await until("an answer of b", 20_000, () => sender.last === "b");
  });

  it("stay open while other tasks come and go, and after the last task has left the rules", async () => {
    await apply([tcp], "a");
    const sockets = [open(paths.client, virtualIp, 80), open(paths.outside, nodeIp, 9080)];
    for (const serving of [["a"], ["a", "b"], ["a"], ["b"], []]) {
      await apply([tcp], ...serving);
      for (const socket of sockets) assert.match(await ask(socket), /^a /);
    }
  });

  it("are tracked for days when they are half-closed", async () => {
    await apply([tcp], "a");
    const sockets = [open(paths.client, virtualIp, 80), open(paths.outside, nodeIp, 9080)];
    for (const socket of sockets) {
      await ask(socket);
      socket.end();
    }
    const mesh = join(overlay.host.stateDir, "netns", `net-${networkId}`);
    for (const path of [paths.client, paths.node, mesh]) {
      await until(`a lasting entry in ${path}`, 20_000, async () => {
        const { stdout } = await runIn(path, "conntrack", ["-L", "-p", "tcp"]);
        return / \d{6} CLOSE_WAIT /.test(stdout);
      });
    }
  });

  it("leave a port to the host's own program until that ends", async () => {
    const close = serve("node", "0.0.0.0", 9080);
    for (const serving of [[], ["a"]]) {
      await apply([tcp, udp], ...serving);
      assert.match(await ask(open(paths.outside, nodeIp, 9080)), /^node /);
    }
    const sender = keepSending(paths.outside, nodeIp, 9080);
    await until("an answer of the host", 20_000, () => sender.last === "node");
    assert.match((await overlay.call("portHolders")).join(), /^9080 \w.*,9080 \w/);
    close();
    await overlay.call("repair");
    assert.deepEqual(await overlay.call("portHolders"), []);
    assert.match(await ask(open(paths.outside, nodeIp, 9080)), /^a /);
    await until("an answer of the task", 20_000, () => sender.last === "a");
  });

  it("leave a program only the address on which it listens", async () => {
    serve("node", "127.0.0.53", 9080);
    await apply([tcp], "a");
    assert.match(await ask(open(paths.node, "127.0.0.53", 9080)), /^node /);
    assert.match(await ask(open(paths.outside, nodeIp, 9080)), /^a /);
  });

  it("keep the client's address if the port asks for it", async () => {
    const fromOutside = () => ask(open(paths.outside, nodeIp, 9080));
    await apply([tcp], "a");
    assert.equal(await fromOutside(), "a 10.6.0.2");
    await apply([{ ...tcp, keepsSource: true }], "a", "b");
    assert.deepEqual(
      [await fromOutside(), await fromOutside()],
      [`a ${outsideIp}`, `b ${outsideIp}`],
    );
    await apply([{ ...tcp, keepsSource: true }], "b");
    assert.equal(await fromOutside(), `b ${outsideIp}`);
    assert.match(await ask(open(paths.node, "127.0.0.1", 9080)), /^b /);
    assert.match(await ask(open(paths.client, nodeIp, 9080)), /^b /);
  });

  /** Applies a state with one service, or with none if there are no ports. */
  async function apply(ports: readonly ServicePort[], ...serving: string[]): Promise<void> {
    const network = { id: networkId, name: "ingress", vni: 4098, subnet: "10.6.0.0/24" };
    const settings = { gateway: "", internal: false, ingress: true, vxlanPort: 4789 };
    const virtualIps = [{ networkId, address: `${virtualIp}/24` }];
    await overlay.call("apply", {
      networks: [{ ...network, ...settings, nodeAddress: "10.6.0.2/24" }],
      endpoints: Object.entries(addresses).map(([id, address]) => ({
        id,
        networkId,
        taskId: id,
        serviceId: "web",
        address,
        dataPathAddress: nodeIp,
        serving: serving.includes(id),
        local: true,
      })),
      services: ports.length === 0 ? [] : [{ id: "web", name: "web", virtualIps, ports }],
    });
  }

  /** Answers datagrams with `name`, and data on connections with `name` and the client's address. */
  function serve(name: keyof typeof paths, ip: string, port: number): () => void {
    const ended = new AbortController();
    const { signal } = ended;
    const server = createServer({ allowHalfOpen: true }, (socket) => {
      socket
        .on("data", () => socket.write(`${name} ${socket.remoteAddress}`))
        .on("error", () => {});
      closers.push(() => socket.destroy());
    }).listen({ fd: bindInNamespace(paths[name], "tcp", ip, port) });
    signal.addEventListener("abort", () => server.close());
    const socket = createSocket({ type: "udp4", signal }, (_, from: AddressInfo) =>
      socket.send(name, from.port, from.address, () => {}),
    );
    socket.bind({ fd: bindInNamespace(paths[name], "udp", ip, port) });
    closers.push(() => ended.abort());
    return () => ended.abort();
  }

  function open(path: string, ip: string, port: number): Socket {
    const socket = connectFrom(path, ip, port);
    closers.push(() => socket.destroy());
    return socket;
  }

  /** Sends datagrams from one source port until the test ends. */
  function keepSending(path: string, ip: string, port: number): { sent: number; last: string } {
    const state = { sent: 0, last: "" };
    const socket = createSocket("udp4", (data) => {
      state.last = String(data);
    });
    socket.bind({ fd: bindInNamespace(path, "udp", "0.0.0.0", 0) });
    const timer = setInterval(() => socket.send("?", port, ip, () => state.sent++), 20);
    closers.push(() => {
      clearInterval(timer);
      socket.close();
    });
    return state;
  }
});

async function ask(socket: Socket): Promise<string> {
  socket.write("?");
  return String(await once(socket, "data", { signal: AbortSignal.timeout(20_000) }));
}
