import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { isIPv4 } from "node:net";
import { join } from "node:path";
import type { TestHost } from "../cluster/test-hosts.ts";
import { until } from "../until.ts";
import { OutsideCa } from "./site-certificates.ts";

const waitMs = 60_000;

/**
 * Pebble, the test authority of Let's Encrypt, and its name server on one test host. They end with the host's network.
 * A test that turns ACME on must pass `flags`, so that it never names a public authority.
 */
export class Pebble {
  readonly host: TestHost;
  /** The flags of `skep swarm acme set` that choose this authority. */
  readonly flags: readonly string[];
  /** The root of the certificates that it issues. Each start makes a new one. */
  root = "";
  #process: ChildProcess | undefined;

  private constructor(host: TestHost) {
    this.host = host;
    this.flags = ["--directory", `https://${host.ip}:14000/dir`, "--ca", this.#file("root.pem")];
  }

  /** Starts both on `host`, and makes `clients` ask this name server. It knows no name until `point` is called. */
  static async on(host: TestHost, clients: readonly TestHost[]): Promise<Pebble> {
    const pebble = new Pebble(host);
    const ca = new OutsideCa();
    const { cert, key } = ca.issue({ names: [host.ip] });
    writeFileSync(pebble.#file("root.pem"), ca.root);
    writeFileSync(pebble.#file("server.pem"), cert + key);
    const unused = ["defaultIPv4", "defaultIPv6", "http01", "https01", "tlsalpn01"];
    pebble.#spawn("pebble-challtestsrv", [
      ...unused.map((flag) => `-${flag}=`),
      ...[`-dns01=${host.ip}:53`, "-management=:8055"],
    ]);
    await Promise.all([pebble.start(), ...[host, ...clients].map((one) => pebble.serveNames(one))]);
    return pebble;
  }

  /** Starts the authority, which has forgotten all accounts and orders. With `bindings`, an account needs one of these keys. */
  async start(lifetimeSeconds = 90 * 86_400, bindings?: Record<string, string>): Promise<void> {
    const pebble = {
      listenAddress: `${this.host.ip}:14000`,
      managementListenAddress: `${this.host.ip}:15000`,
      certificate: this.#file("server.pem"),
      privateKey: this.#file("server.pem"),
      httpPort: 80,
      tlsPort: 443,
      certificateValidityPeriod: lifetimeSeconds,
      externalAccountBindingRequired: bindings !== undefined,
      externalAccountMACKeys: bindings,
      retryAfter: { authz: 1, order: 1 },
    };
    writeFileSync(this.#file("config.json"), JSON.stringify({ pebble }));
    const args = [
      "-strict",
      "-config",
      this.#file("config.json"),
      "-dnsserver",
      `${this.host.ip}:53`,
    ];
    this.#process = this.#spawn("pebble", args);
    const url = `https://${pebble.managementListenAddress}/roots/0`;
    this.root = await this.#curl("--cacert", this.#file("root.pem"), url);
  }

  async stop(): Promise<void> {
    const child = this.#process;
    this.#process = undefined;
    if (child?.kill("SIGKILL")) await once(child, "exit");
  }

  /** Gives a name the addresses of these hosts. The authority validates at the first. */
  async point(name: string, hosts: readonly TestHost[]): Promise<void> {
    const body = JSON.stringify({ host: name, addresses: hosts.map(({ ip }) => ip) });
    for (const action of ["clear-a", "add-a"]) {
      await this.#curl("-d", body, `http://127.0.0.1:8055/${action}`);
    }
  }

  /** What the authority has done since its last start. */
  counts(): Record<"orders" | "validations" | "certificates", number> {
    const log = readFileSync(this.#file("pebble.log"), "utf8");
    const count = (text: string) => log.split(text).length - 1;
    return {
      orders: count("Added order"),
      validations: count("Attempting to validate"),
      certificates: count("Issued certificate serial"),
    };
  }

  /** Keeps validations from connecting during `use`. They give up after 15 s. */
  async holdingValidations(use: () => Promise<void>): Promise<void> {
    const chain = "chain out { type filter hook output priority 0; tcp dport 80 drop; }";
    await this.host.exec(["nft", "-f", "-"], `table ip hold {\n${chain}\n}\n`);
    try {
      await use();
    } finally {
      await this.host.exec(["nft", "delete", "table", "ip", "hold"]);
    }
  }

  /**
   * Lets a test host ask this name server; call it again after the host has booted. Test hosts share the machine's
   * resolv.conf, so their questions are redirected inside their own network namespace.
   */
  async serveNames(client: TestHost): Promise<void> {
    const listed = readFileSync("/etc/resolv.conf", "utf8").match(/(?<=^nameserver\s+)\S+/gm) ?? [];
    const { ip } = this.host;
    const question = "meta l4proto { tcp, udp } th dport 53";
    const rules = `table ip names {
      chain out { type nat hook output priority -150; ${question} dnat to ${ip}; }
      chain post { type nat hook postrouting priority 90; ip daddr ${ip} ${question} masquerade; }
    }`;
    await client.exec(["nft", "-f", "-"], rules);
    await client.exec(["sh", "-c", "echo 1 > /proc/sys/net/ipv4/conf/eth0/route_localnet"]);
    for (const server of listed.filter((one) => isIPv4(one) && !one.startsWith("127."))) {
      await client.exec(["ip", "route", "replace", server, "dev", "eth0"]);
    }
  }

  #spawn(program: string, args: readonly string[]): ChildProcess {
    const log = openSync(this.#file(`${program}.log`), "w");
    const env = { ...process.env, PEBBLE_VA_NOSLEEP: "1" };
    const child = this.host.spawn(program, args, { env, stdio: ["ignore", log, log] });
    closeSync(log);
    return child;
  }

  async #curl(...args: string[]): Promise<string> {
    const curl = ["curl", "-sS", "-f", "-m", "10", "--noproxy", "*", ...args];
    const ask = async () => ({ body: await this.host.exec(curl) });
    return (await until(`an answer of ${args.at(-1)}`, waitMs, () => ask().catch(() => null))).body;
  }

  #file(name: string): string {
    return join(this.host.stateDir, name);
  }
}
