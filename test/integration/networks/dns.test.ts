import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { must } from "../../../src/base/assert.ts";
import { runCommand, tryCommand } from "../../../src/base/command.ts";
import type { ZoneInput } from "../../support/builds/build-zone.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { OverlayHost } from "../../support/networks/overlay-host.ts";

const taskCount = 60;

// An outside server. Its answers for "cut." are truncated by UDP and complete by TCP. Every other name is 192.0.2.7.
// Each answer follows forged ones, with another id and with another question. The server prints the requested names.
const upstream = `
  const { createSocket } = require("dgram");
  const { createServer } = require("net");
  const answer = (query, cut) => {
    const end = query.indexOf(0, 12) + 5;
    const head = Buffer.from([query[0], query[1], cut ? 0x83 : 0x81, 0x80, 0, 1, 0, cut ? 0 : 1, 0, 0, 0, 0]);
    const record = Buffer.from([0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4, 192, 0, 2, 7]);
    return Buffer.concat([head, query.subarray(12, end), cut ? Buffer.alloc(0) : record]);
  };
  const udp = createSocket("udp4");
  udp.on("message", (query, peer) => {
    console.log(query.toString("latin1", 13, 13 + query[12]));
    const send = (packet) => udp.send(packet, peer.port, peer.address);
    const whole = answer(query, query.toString("latin1", 13, 16) === "cut");
    const otherId = Buffer.from(whole); otherId[0] ^= 1; otherId[otherId.length - 1] = 66; send(otherId);
    const otherName = Buffer.from(whole); otherName[13] ^= 1; otherName[otherName.length - 1] = 66; send(otherName);
    send(whole);
  });
  createServer((socket) => socket.on("error", () => {}).on("data", (data) => {
    const packet = answer(data.subarray(2), false);
    socket.write(Buffer.concat([Buffer.from([packet.length >> 8, packet.length & 255]), packet]));
  })).listen(5300, "127.0.0.1", () => udp.bind(5300, "127.0.0.1", () => console.log("ready")));`;

describe("DNS in sandboxes", function () {
  this.timeout(20_000);
  let made: TestNetwork;
  let overlay: OverlayHost;
  let server: ChildProcess;
  let asked = "";
  const paths = new Map<string, string>();

  before(async () => {
    made = await createHosts(1);
    const host = must(made.hosts[0], "host");
    server = host.spawn(process.execPath, ["-e", upstream], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    await new Promise<void>((resolve) => {
      server.stdout?.on("data", (data: Buffer) => {
        asked += data.toString();
        resolve();
      });
    });
    overlay = new OverlayHost(host);
    // The first address is that of the sandbox's own resolver, and nothing answers at the second.
    const upstreams = ["127.0.0.11", "127.0.0.1:5399", "127.0.0.1:5300"];
    const execRoot = host.stateDir;
    await overlay.call("start", { execRoot, dataPathAddress: host.ip, upstreams });
    const network = (id: string, vni: number, third: number, internal: boolean) => ({
      id,
      name: id,
      vni,
      subnet: `10.5.${third}.0/24`,
      gateway: "",
      internal,
      ingress: false,
      vxlanPort: 4789,
      nodeAddress: "",
    });
    const networks = [network("front", 5001, 1, false), network("back", 5002, 2, true)];
    await overlay.call("apply", { networks, endpoints: [], services: [] });
    for (const [index, { id, internal }] of networks.entries()) {
      const attachments = [{ networkId: id, address: `10.5.${index + 1}.5/24` }];
      const { namespacePath } = await overlay.call("createSandbox", {
        id,
        attachments,
        options: { hostPorts: [], external: !internal },
      });
      paths.set(id, namespacePath);
      const zone = zoneInput(id, networks, attachments);
      await overlay.call("addNames", { id, path: namespacePath, zone });
    }
  });

  after(async () => {
    server?.kill("SIGKILL");
    await overlay?.call("removeAll").catch(() => {});
    await overlay?.kill();
    await made?.destroy();
  });

  function zoneInput(
    networkId: string,
    networks: ZoneInput["networks"],
    attachments: ZoneInput["attachments"],
  ): ZoneInput {
    const vip = networkId === "front" ? "10.5.1.2" : "10.5.2.2";
    return {
      networks,
      attachments,
      endpoints: Array.from({ length: taskCount }, (_, index) => ({
        networkId,
        taskId: `t${index}`,
        taskName: `web.${index}.x`,
        serviceId: `web-${networkId}`,
        serviceName: "web",
        address: `${vip.slice(0, -1)}${index + 10}/24`,
        aliases: [],
        serving: true,
      })),
      services: [
        {
          id: `web-${networkId}`,
          name: "web",
          mode: "VIP",
          virtualIps: [{ networkId, address: `${vip}/24` }],
          aliases: [],
        },
      ],
      ownNames: ["self"],
    };
  }

  /** Evaluates an expression with a resolver `r` inside a sandbox. Resolves with its value or the error's code. */
  async function inside(id: string, expression: string): Promise<unknown> {
    const program = `
      const r = new (require("dns").promises.Resolver)({ timeout: 6000, tries: 1 });
      r.setServers(["127.0.0.11"]);
      (async () => ${expression})().then((v) => v, (e) => e.code).then((v) => console.log(JSON.stringify(v)));`;
    const path = must(paths.get(id), id);
    const { stdout, stderr } = await tryCommand("nsenter", [
      `--net=${path}`,
      process.execPath,
      "-e",
      program,
    ]);
    assert.equal(stderr, "");
    return JSON.parse(stdout);
  }

  it("resolves the names of each sandbox's own networks", async () => {
    assert.deepEqual(await inside("front", 'r.resolve4("web")'), ["10.5.1.2"]);
    assert.deepEqual(await inside("back", 'r.resolve4("WEB")'), ["10.5.2.2"]);
    assert.deepEqual(await inside("front", 'r.reverse("10.5.1.12")'), ["web.2.x.front"]);
    assert.equal(await inside("front", 'r.resolve6("web")'), "ENODATA");
  });

  it("sends long answers by TCP", async () => {
    const addresses = (await inside("front", 'r.resolve4("tasks.web")')) as string[];
    assert.equal(new Set(addresses).size, taskCount);
  });

  it("forwards other names, and accepts only answers of the server that it asked", async () => {
    assert.deepEqual(await inside("front", 'r.resolve4("example.com")'), ["192.0.2.7"]);
    assert.deepEqual(await inside("front", 'r.resolve4("cut.example.com")'), ["192.0.2.7"]);
    for (const name of ["nas", "example.front"]) {
      assert.deepEqual(await inside("front", `r.resolve4("${name}")`), ["192.0.2.7"]);
    }
  });

  it("forwards the query of a TCP client that closes its half at once", async () => {
    const query = "0015 0001 0100 0001 0000 0000 0000 036e617300 0001 0001".replaceAll(" ", "");
    const ask = `require("net").connect(53, "127.0.0.11").end(Buffer.from("${query}", "hex"))`;
    const lastBytes = `[...Buffer.concat(await ${ask}.toArray()).subarray(-4)]`;
    assert.deepEqual(await inside("front", lastBytes), [192, 0, 2, 7]);
  });

  it("forwards no queries from internal networks, and never those for names of the cluster", async () => {
    assert.equal(await inside("back", 'r.resolve4("secret.example.com")'), "ENOTFOUND");
    assert.equal(await inside("back", 'r.resolve4("secret")'), "ENOTFOUND");
    for (const name of asked.split("\n")) {
      assert.ok(["", "ready", "example", "cut", "nas"].includes(name), name);
    }
  });

  it("is repaired after the container has flushed its nftables", async () => {
    await runCommand("nsenter", [`--net=${paths.get("front")}`, "nft", "flush", "ruleset"]);
    await overlay.call("repair");
    assert.deepEqual(await inside("front", 'r.resolve4("web")'), ["10.5.1.2"]);
  });

  it("continues to work after malformed packets", async () => {
    const program = `
      const socket = require("dgram").createSocket("udp4");
      let left = 200;
      const next = () => left-- > 0
        ? socket.send(require("crypto").randomBytes(left * 5), 53, "127.0.0.11", () => setImmediate(next))
        : socket.close();
      next();`;
    const path = must(paths.get("front"), "front");
    await tryCommand("nsenter", [`--net=${path}`, process.execPath, "-e", program]);
    assert.deepEqual(await inside("front", 'r.resolve4("web")'), ["10.5.1.2"]);
  });

  it("continues to work after a query with an invalid source port", async () => {
    // The source port is 0, which needs a raw socket.
    const program = `
import socket, struct
question = bytes.fromhex("00010100000100000000000003776562000001" "0001")
udp = struct.pack("!HHHH", 0, 53, 8 + len(question), 0) + question
raw = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_UDP)
raw.sendto(udp, ("127.0.0.11", 0))`;
    const path = must(paths.get("front"), "front");
    const sent = await tryCommand("nsenter", [`--net=${path}`, "/usr/bin/python3", "-c", program]);
    assert.equal(sent.exitCode, 0, sent.stderr);
    assert.deepEqual(await inside("front", 'r.resolve4("web")'), ["10.5.1.2"]);
  });
});
