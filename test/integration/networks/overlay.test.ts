import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { tryCommand } from "../../../src/base/command.ts";
import { setSysctls } from "../../../src/network/kernel/commands.ts";
import type { NetworkState, OverlayEndpoint } from "../../../src/overlay/state/network-state.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { OverlayHost } from "../../support/networks/overlay-host.ts";
import { standIn } from "../../support/programs/stand-in.ts";
import { until } from "../../support/until.ts";

const networkId = "web";
const virtualIp = "10.5.0.2";
const servicePort = 8080;

interface Node {
  overlay: OverlayHost;
  readonly execRoot: string;
  readonly nodeAddress: string;
}

const byText = (a: string, b: string) => a.localeCompare(b);

/** The node of each endpoint (0 or 1) and the last byte of its address on both networks. */
const tasks = [
  { name: "a", node: 0, byte: 10 },
  { name: "b", node: 1, byte: 11 },
  { name: "c", node: 1, byte: 12 },
];

/**
 * Under Linux 6.14, the `ip` of Ubuntu 24.04 breaks its JSON in the details of a VXLAN link. This stand-in does that
 * too.
 */
const ubuntuIp = `case " $* " in
*" -j -d "*) "$real" "$@" | sed 's/"info_kind":"vxlan"/&fan-map /';;
*) exec "$real" "$@";;
esac`;

describe("overlay networks on two hosts", function () {
  this.timeout(30_000);
  let made: TestNetwork;
  let nodes: Node[] = [];
  let endStandIn: (() => void) | undefined;
  const paths = new Map<string, string>();
  const children: ChildProcess[] = [];

  before(async () => {
    made = await createHosts(2);
    endStandIn = standIn("ip", ubuntuIp);
    for (const [index, host] of made.hosts.entries()) {
      const execRoot = join(host.stateDir, "overlay");
      const overlay = new OverlayHost(host);
      await overlay.call("start", { execRoot, dataPathAddress: host.ip, upstreams: [] });
      nodes.push({ overlay, execRoot, nodeAddress: `10.6.0.${index + 2}/24` });
    }
    await apply();
    for (const { name, node, byte } of tasks) await createTask(name, node, byte);
    await createTask("client", 0, 20);
    for (const { name } of tasks) await listen(name);
  });

  after(async () => {
    for (const child of children) child.kill("SIGKILL");
    for (const { overlay } of nodes) {
      await overlay.call("removeAll").catch(() => {});
      await overlay.kill();
    }
    nodes = [];
    endStandIn?.();
    await made?.destroy();
  });

  async function createTask(name: string, node: number, byte: number): Promise<void> {
    const { namespacePath } = await at(node).overlay.call("createSandbox", {
      id: name,
      attachments: [
        { networkId, address: `10.5.0.${byte}/24` },
        { networkId: "mesh", address: `10.6.0.${byte}/24` },
      ],
      options: { hostPorts: [], external: true },
    });
    paths.set(name, namespacePath);
  }

  /** Starts a server that answers each connection with the task's name. */
  async function listen(name: string): Promise<void> {
    const path = must(paths.get(name), name);
    const program = `require("net").createServer((s) => s.on("error", () => {}).end("${name}")).listen(${servicePort}, () => console.log("ready"));`;
    const child = spawn("nsenter", [`--net=${path}`, process.execPath, "-e", program], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    children.push(child);
    await new Promise((resolve) => child.stdout.once("data", resolve));
  }

  /** The answers to `count` successive connections. A failed one has its error code, or "" after 8 s. */
  async function ask(path: string, address: string, port: number, count: number) {
    const program = `
      const { connect } = require("net");
      const once = () => new Promise((resolve) => {
        let text = "";
        const socket = connect({ host: "${address}", port: ${port} });
        socket.setTimeout(8000, () => socket.destroy());
        socket.on("data", (data) => { text += data; }).on("error", (error) => { text ||= error.code; }).on("close", () => resolve(text));
      });
      (async () => {
        const all = [];
        for (let i = 0; i < ${count}; i += 1) all.push(await once());
        console.log(JSON.stringify(all));
      })();`;
    const { stdout, stderr } = await tryCommand("nsenter", [
      `--net=${path}`,
      process.execPath,
      "-e",
      program,
    ]);
    assert.equal(stderr, "");
    return JSON.parse(stdout) as string[];
  }

  const at = (node: number) => must(nodes[node], "node");
  const pathOf = (name: string) => must(paths.get(name), name);
  const hostPath = (node: number) => `/run/netns/${at(node).overlay.host.name}`;
  /** The namespace with the load balancer of the host's published ports. */
  const meshPath = (node: number) => join(at(node).execRoot, "netns", "net-mesh");
  const ping = async (path: string, address: string) =>
    (await tryCommand("nsenter", [`--net=${path}`, "busybox", "ping", "-c1", "-W1", address]))
      .exitCode === 0;

  function stateOf(node: number, serving: ReadonlySet<string>): NetworkState {
    const endpoints = tasks.flatMap((task): OverlayEndpoint[] =>
      [networkId, "mesh"].map((network, index) => ({
        id: `${network}/${task.name}`,
        networkId: network,
        taskId: task.name,
        serviceId: "service",
        address: `10.${5 + index}.0.${task.byte}/24`,
        dataPathAddress: at(task.node).overlay.host.ip,
        serving: serving.has(task.name),
        local: task.node === node,
      })),
    );
    const ownAddresses = nodes.map(
      (other, index): OverlayEndpoint => ({
        id: `mesh/node${index}`,
        networkId: "mesh",
        taskId: "",
        serviceId: "",
        address: other.nodeAddress,
        dataPathAddress: other.overlay.host.ip,
        serving: false,
        local: index === node,
      }),
    );
    const base = { gateway: "", internal: false, vxlanPort: 4789 };
    return {
      networks: [
        {
          ...base,
          id: networkId,
          name: "web",
          vni: 4097,
          subnet: "10.5.0.0/24",
          ingress: false,
          nodeAddress: "",
        },
        {
          ...base,
          id: "mesh",
          name: "ingress",
          vni: 4098,
          subnet: "10.6.0.0/24",
          ingress: true,
          nodeAddress: at(node).nodeAddress,
        },
        // Both networks have the same addresses and must not affect each other.
        {
          ...base,
          id: "twin",
          name: "twin",
          vni: 4099,
          subnet: "10.5.0.0/24",
          ingress: false,
          nodeAddress: "",
        },
      ],
      endpoints: [...endpoints, ...ownAddresses, clientEndpoint(node)],
      services: [
        {
          id: "service",
          name: "service",
          virtualIps: [{ networkId, address: `${virtualIp}/24` }],
          ports: [
            { protocol: "tcp", published: 9080, target: servicePort, mode: "ingress" },
            { protocol: "udp", published: 9080, target: servicePort, mode: "ingress" },
          ],
        },
        {
          id: "idle",
          name: "idle",
          virtualIps: [{ networkId, address: "10.5.0.3/24" }],
          ports: [{ protocol: "tcp", published: 9081, target: servicePort, mode: "ingress" }],
        },
      ],
    };
  }

  function clientEndpoint(node: number): OverlayEndpoint {
    const address = "10.5.0.20/24";
    const dataPathAddress = at(0).overlay.host.ip;
    return {
      id: "web/client",
      networkId,
      taskId: "client",
      serviceId: "",
      address,
      dataPathAddress,
      serving: true,
      local: node === 0,
    };
  }

  async function apply(names: readonly string[] = tasks.map(({ name }) => name)): Promise<void> {
    const serving = new Set(names);
    await Promise.all(
      nodes.map(({ overlay }, node) => overlay.call("apply", stateOf(node, serving))),
    );
  }

  it("carry ping and TCP between hosts", async () => {
    assert.ok(await ping(pathOf("client"), "10.5.0.10"), "same host");
    assert.ok(await ping(pathOf("client"), "10.5.0.11"), "other host");
    assert.deepEqual(await ask(pathOf("client"), "10.5.0.12", servicePort, 1), ["c"]);
  });

  it("distribute connections to a VIP evenly, and answer pings to it", async () => {
    const answers = await ask(pathOf("client"), virtualIp, servicePort, 30);
    const count = (name: string) => answers.filter((answer) => answer === name).length;
    assert.deepEqual([count("a"), count("b"), count("c")], [10, 10, 10]);
    assert.ok(await ping(pathOf("client"), virtualIp));
    assert.deepEqual((await ask(pathOf("a"), virtualIp, servicePort, 3)).toSorted(byText), [
      "a",
      "b",
      "c",
    ]);
  });

  it("refuse connections to a VIP without backends immediately", async () => {
    assert.deepEqual(await ask(pathOf("client"), "10.5.0.3", servicePort, 1), ["ECONNREFUSED"]);
  });

  it("send no connections to an endpoint that no longer serves", async () => {
    await apply(["a", "c"]);
    const answers = await ask(pathOf("client"), virtualIp, servicePort, 10);
    assert.deepEqual([...new Set(answers)].toSorted(byText), ["a", "c"]);
    const mesh = await ask(hostPath(1), made.hosts[0]?.ip ?? "", 9080, 10);
    assert.deepEqual([...new Set(mesh)].toSorted(byText), ["a", "c"]);
    await apply();
  });

  it("carry the mesh to other nodes after another program has loaded br_netfilter", async () => {
    // The module turns this on in every namespace that exists, as when Docker starts after Skep.
    const setting = "bridge/bridge-nf-call-iptables";
    for (const node of [0, 1]) setSysctls(meshPath(node), { [setting]: "1" });
    try {
      const answers = await ask(hostPath(1), made.hosts[0]?.ip ?? "", 9080, 6);
      assert.deepEqual([...new Set(answers)].toSorted(byText), ["a", "b", "c"]);
    } finally {
      for (const node of [0, 1]) setSysctls(meshPath(node), { [setting]: "0" });
    }
  });

  it("redirect an unanswered connection when its endpoint stops serving", async () => {
    const inTask = (...args: string[]) =>
      must(made.hosts[0], "host").exec(["nsenter", `--net=${pathOf("a")}`, "nft", ...args]);
    await apply(["a"]);
    // Drops packets without an answer, like a server with a full queue.
    await inTask(
      "add table ip full; add chain ip full input { type filter hook input priority 0; };" +
        `add rule ip full input tcp dport ${servicePort} drop`,
    );
    try {
      const answers = Promise.all([
        ask(pathOf("client"), virtualIp, servicePort, 1),
        ask(hostPath(1), made.hosts[0]?.ip ?? "", 9080, 1),
      ]);
      const paths = [pathOf("client"), meshPath(0)];
      const isUnderWay = async (path: string): Promise<boolean> => {
        const list = ["conntrack", "-L", "-p", "tcp", "--state", "SYN_SENT"];
        const { stdout } = await tryCommand("nsenter", [`--net=${path}`, ...list]);
        return stdout.includes("SYN_SENT");
      };
      for (const path of paths) {
        await until("a connection under way", 5_000, () => isUnderWay(path));
      }
      await apply(["b"]);
      // The old task may stop now, because repeated packets no longer reach it.
      assert.deepEqual(await Promise.all(paths.map(isUnderWay)), [false, false]);
      assert.deepEqual(await answers, [["b"], ["b"]]);
    } finally {
      await inTask("delete table ip full");
      await apply();
    }
  });

  it("publish a port on every node, for other hosts, for the node itself and on 127.0.0.1", async () => {
    const everyone = ["a", "b", "c"];
    for (const [from, to] of [
      [1, made.hosts[0]?.ip],
      [0, made.hosts[1]?.ip],
      [0, made.hosts[0]?.ip],
      [0, "127.0.0.1"],
      [1, "127.0.0.1"],
    ] as const) {
      const answers = await ask(hostPath(from), to ?? "", 9080, 9);
      assert.deepEqual(
        [...new Set(answers)].toSorted(byText),
        everyone,
        `from host ${from} to ${to}`,
      );
    }
    // Containers can use the node's address too.
    const answers = await ask(pathOf("client"), made.hosts[0]?.ip ?? "", 9080, 3);
    assert.deepEqual(answers.toSorted(byText), everyone);
    const unserved = await ask(hostPath(1), made.hosts[0]?.ip ?? "", 9081, 1);
    assert.deepEqual(unserved, ["ECONNREFUSED"], "a port without backends");
  });

  it("publish a UDP port, and redirect clients whose task stops serving", async () => {
    const program = (name: string) =>
      `const s = require("dgram").createSocket("udp4"); s.on("message", (_, from) => s.send("${name}", from.port, from.address)).bind(${servicePort}, () => console.log("ready"));`;
    for (const name of ["a", "b"]) {
      const args = [`--net=${pathOf(name)}`, process.execPath, "-e", program(name)];
      const child = spawn("nsenter", args, { stdio: ["ignore", "pipe", "inherit"] });
      children.push(child);
      await new Promise((resolve) => child.stdout.once("data", resolve));
    }
    await apply(["a"]);
    // The client keeps its port, for which the kernel has a conntrack entry.
    const asker = `const s = require("dgram").createSocket("udp4"); s.on("message", (data) => console.log(String(data)));
      s.bind(4000, () => setInterval(() => s.send("?", 9080, "${made.hosts[0]?.ip}"), 50));`;
    const asking = spawn("nsenter", [`--net=${hostPath(1)}`, process.execPath, "-e", asker], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    children.push(asking);
    let last = "";
    asking.stdout.on("data", (data) => {
      last = String(data).trim().slice(-1);
    });
    await until("an answer of a", 5_000, () => last === "a");
    await apply(["b"]);
    await until("an answer of b", 5_000, () => last === "b");
    asking.kill("SIGKILL");
    await apply();
  });

  it("do not hide the host's routes to the ingress network's subnet", async () => {
    const host = must(made.hosts[0], "host");
    assert.equal(
      (await host.exec(["ip", "route", "show", "table", "all"])).includes("10.6.0."),
      false,
    );
    // An outside host with the same address as a task must be reachable, and must reach published ports.
    const peer = must(made.hosts[1], "host");
    await peer.exec(["ip", "addr", "add", "10.6.0.10/32", "dev", "eth0"]);
    await host.exec(["ip", "route", "add", "10.6.0.10/32", "via", peer.ip, "src", host.ip]);
    try {
      assert.ok(await ping(hostPath(0), "10.6.0.10"));
      await peer.exec(["ip", "route", "add", `${host.ip}/32`, "dev", "eth0", "src", "10.6.0.10"]);
      const answers = await ask(hostPath(1), host.ip, 9080, 3);
      assert.deepEqual(answers.toSorted(byText), ["a", "b", "c"]);
    } finally {
      await host.exec(["ip", "route", "del", "10.6.0.10/32"]);
      await peer.exec(["ip", "addr", "del", "10.6.0.10/32", "dev", "eth0"]);
    }
  });

  it("are isolated from each other", async () => {
    for (const node of [0, 1]) {
      const { namespacePath } = await at(node).overlay.call("createSandbox", {
        id: `twin${node}`,
        attachments: [{ networkId: "twin", address: `10.5.0.${10 + node}/24` }],
        options: { hostPorts: [], external: true },
      });
      paths.set(`twin${node}`, namespacePath);
    }
    const twin = pathOf("twin0");
    assert.ok(await ping(pathOf("client"), "10.5.0.10"));
    // The network web has 10.5.0.12 and 10.5.0.20, and the network twin does not.
    assert.equal(await ping(twin, "10.5.0.20"), false);
    assert.equal(await ping(twin, "10.5.0.12"), false);
    const sandboxes = await at(0).overlay.call("sandboxes");
    const client = sandboxes.find(({ id }) => id === "client") as { bridgeAddress?: string };
    assert.equal(await ping(twin, client.bridgeAddress ?? ""), false, "over the egress bridge");
    assert.equal(await ping(twin, "10.6.0.10"), false, "through the host into the mesh");
    assert.ok(await ping(twin, made.hosts[1]?.ip ?? ""), "the way out is open");
    for (const node of [0, 1]) await at(node).overlay.call("removeSandbox", `twin${node}`);
  });

  it("publish ports in host mode, and name a port in use", async () => {
    const { namespacePath } = await at(0).overlay.call("createSandbox", {
      id: "d",
      attachments: [],
      options: {
        hostPorts: [{ protocol: "tcp", published: 7070, target: servicePort }],
        external: true,
      },
    });
    paths.set("d", namespacePath);
    await listen("d");
    for (const [from, to] of [
      [1, made.hosts[0]?.ip],
      [0, "127.0.0.1"],
    ] as const) {
      assert.deepEqual(await ask(hostPath(from), to ?? "", 7070, 1), ["d"]);
    }
    const { host } = at(0).overlay;
    const sandboxes = await at(0).overlay.call("sandboxes");
    const bridgeAddressOf = (name: string) =>
      (sandboxes.find(({ id }) => id === name) as { bridgeAddress?: string }).bridgeAddress ?? "";
    for (const value of [0, 1]) {
      await host.exec(["sysctl", `net.bridge.bridge-nf-call-iptables=${value}`]);
      for (const from of ["client", "d"]) {
        assert.deepEqual(await ask(pathOf(from), host.ip, 7070, 1), ["d"], `${from}, ${value}`);
      }
      const pings = [
        ping(pathOf("client"), bridgeAddressOf("d")),
        ping(pathOf("d"), bridgeAddressOf("client")),
      ];
      assert.deepEqual(await Promise.all(pings), [false, false], "the tasks stay isolated");
    }
    await assert.rejects(
      at(0).overlay.call("createSandbox", {
        id: "e",
        attachments: [],
        options: { hostPorts: [{ protocol: "tcp", published: 7070, target: 1 }], external: true },
      }),
      /host port 7070\/tcp is already in use on this node/,
    );
    await at(0).overlay.call("removeSandbox", "d");
    assert.deepEqual(await ask(hostPath(0), "127.0.0.1", 7070, 1), ["ECONNREFUSED"]);
  });

  it("are repaired after changes by other programs", async () => {
    await at(0).overlay.call("repair");
    const network = join(at(0).execRoot, "netns", "net-web");
    const change = (path: string, ...args: string[]) =>
      tryCommand("nsenter", [`--net=${path}`, ...args]);
    await change(network, "bridge", "fdb", "del", "02:42:0a:05:00:0b", "dev", "vxlan0", "self");
    await change(network, "ip", "link", "set", "p0a05000a", "nomaster");
    // This comes early, because the repair that runs every 30 s may fall among the slow changes below.
    assert.equal(await ping(pathOf("client"), "10.5.0.11"), false);
    await change(pathOf("client"), "nft", "delete", "table", "ip", "skep");
    await change(hostPath(0), "nft", "delete", "table", "ip", "skep_t");
    await change(meshPath(0), "nft", "delete", "table", "ip", "skep");
    await change(meshPath(0), "ip", "link", "del", "uplink0");
    await at(0).overlay.call("repair");
    assert.ok(await ping(pathOf("client"), "10.5.0.11"));
    assert.ok(await ping(pathOf("client"), "10.5.0.10"));
    const answers = await ask(pathOf("client"), virtualIp, servicePort, 6);
    assert.deepEqual([...new Set(answers)].toSorted(byText), ["a", "b", "c"]);
    const published = await ask(hostPath(0), "127.0.0.1", 9080, 3);
    assert.deepEqual(published.toSorted(byText), ["a", "b", "c"]);
  });

  it("give a task's way out the MTU of the default route", async () => {
    const { overlay } = at(0);
    await overlay.host.exec(
      `ip route add 203.0.113.0/24 via ${at(1).overlay.host.ip} mtu 1400`.split(" "),
    );
    await overlay.call("repair");
    await createTask("narrow", 0, 23);
    const { stdout } = await tryCommand("nsenter", [`--net=${pathOf("narrow")}`, "ip", "link"]);
    assert.match(stdout, /eth2@.* mtu 1400 /);
    await overlay.call("removeSandbox", "narrow");
  });

  it("work while the daemon is down, and are adopted by the next one", async () => {
    const node = at(0);
    await node.overlay.kill();
    assert.deepEqual((await ask(pathOf("client"), virtualIp, servicePort, 3)).toSorted(byText), [
      "a",
      "b",
      "c",
    ]);
    const overlay = new OverlayHost(node.overlay.host);
    node.overlay = overlay;
    await overlay.call("start", {
      execRoot: node.execRoot,
      dataPathAddress: overlay.host.ip,
      upstreams: [],
    });
    const ids = (await overlay.call("sandboxes")).map(({ id }) => id);
    assert.deepEqual(ids.toSorted(byText), ["a", "client"]);
    await apply(["b"]);
    assert.deepEqual(await ask(pathOf("client"), virtualIp, servicePort, 2), ["b", "b"]);
    await apply();
    // Only this node has the endpoint so far.
    await createTask("later", 0, 21);
    assert.ok(await ping(pathOf("later"), "10.5.0.10"));
  });

  it("leave nothing behind", async () => {
    for (const { overlay, execRoot } of nodes) {
      await overlay.call("removeAll");
      assert.deepEqual(await readdir(join(execRoot, "netns")), []);
      assert.deepEqual(await readdir(join(execRoot, "sandboxes")), []);
      const links = await overlay.host.exec(["ip", "-o", "link"]);
      assert.deepEqual(links.match(/ skt\w*(?=[:@])/g), null);
      assert.equal(await overlay.host.exec(["nft", "list", "ruleset"]), "");
    }
  });
});
