import { existsSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { until } from "../until.ts";
import { type HostShell, showCheckout, startSshHost } from "./ssh-hosts.ts";
import { binaries, TestDaemon } from "./test-daemon.ts";
import type { TestHost } from "./test-hosts.ts";

const usersHome = "/var/lib/skep-user";
const lookMs = 200;
const sessions = "ss -Htnp sport :22 | grep -o 'pid=[0-9]*' | cut -c 5-";

/**
 * A host of `startSshHost` that already runs this checkout, so `node add` needs no package. It obeys `node reboot`: its
 * daemon stops as at a shutdown, and the host comes back with a new network namespace, /run and boot id.
 *
 *     makeSshHome(laptop.stateDir);
 *     const server = await SshServer.start(host, laptop.stateDir); // skep node add ${server.url}
 *     await server.shell("touch /run/reboot-required"); // skep node reboot --if-needed
 *     await server.installAnew(); // or server.host.die(), and later server.boot()
 *     await server.close(); // before network.destroy()
 */
export class SshServer {
  readonly host: TestHost;
  /** For calls only: the host starts and stops its daemon itself. */
  readonly daemon: TestDaemon;
  /** How often it was told to reboot. */
  reboots = 0;
  /** Without this, it stays off after a reboot, until `boot`. */
  comesBack = true;
  readonly #home: string;
  readonly #daemonArgs: readonly string[];
  readonly #timer = setInterval(() => this.#look(), lookMs).unref();
  #shell: HostShell | undefined;
  #rebooting: Promise<void> | undefined;

  private constructor(host: TestHost, home: string, daemonArgs: readonly string[]) {
    this.host = host;
    this.daemon = new TestDaemon(host);
    this.#home = home;
    this.#daemonArgs = daemonArgs;
  }

  /** `home` is that of `makeSshHome`. */
  static async start(
    host: TestHost,
    home: string,
    daemonArgs: readonly string[] = [],
  ): Promise<SshServer> {
    const server = new SshServer(host, home, daemonArgs);
    await server.#start();
    return server;
  }

  get url(): string {
    return `ssh://root@${this.host.ip}`;
  }

  /** Runs a script as root, with the host's own /usr, /etc, /var and /run. */
  shell(script: string): Promise<string> {
    return must(this.#shell, "the host's shell")(script);
  }

  /** Switches the host off, if it runs, and on again. */
  async boot(): Promise<void> {
    await this.#rebooting;
    await this.#bootWithout(["run"]);
  }

  /** Boots with an empty disk, and a daemon that is in no swarm. The name, address and host key stay. */
  async installAnew(): Promise<void> {
    await this.#rebooting;
    await this.#bootWithout(readdirSync(this.host.stateDir).filter((one) => one !== "daemon.log"));
  }

  /** Waits for a reboot that is under way, and obeys no further one. */
  async close(): Promise<void> {
    clearInterval(this.#timer);
    await this.#rebooting?.catch(() => {});
  }

  #look(): void {
    const order = join(this.host.stateDir, "run/rebooting");
    if (this.#rebooting !== undefined || !existsSync(order)) return;
    this.reboots += 1;
    const reboot = async () => {
      await this.shell(`systemctl halt-skepd; kill $(${sessions}) || true`);
      rmSync(order);
      await (this.comesBack ? this.#bootWithout(["run"]) : this.host.die());
      this.#rebooting = undefined;
    };
    this.#rebooting = reboot();
  }

  async #bootWithout(names: readonly string[]): Promise<void> {
    await this.host.boot();
    for (const name of names)
      rmSync(join(this.host.stateDir, name), { recursive: true, force: true });
    await this.#start();
  }

  async #start(): Promise<void> {
    const { stateDir, name } = this.host;
    const docker = `--docker-socket ${stateDir}/k/s.sock --docker-data-root ${stateDir}/k/d`;
    const program = (file: string, words: string) =>
      `rm -f ${file}; printf '#!/bin/sh\\nexec %s "$@"\\n' '${words}' >${file}; chmod 755 ${file}`;
    const isNew = !existsSync(join(stateDir, "booted"));
    this.#shell = await startSshHost(this.host, this.#home);
    if (isNew)
      await this.shell(`${program("/usr/bin/skep", "/run/node/node -- /run/build/bin/skep.cjs")}
        useradd --system --user-group --home-dir ${usersHome} --shell /run/build/packaging/debian/login-shell --password '*' skep-user
        install -d -m 750 -g skep-user ${usersHome} ${usersHome}/.ssh
        ${program("/usr/bin/skepd", [`env SKEP_SSH_HOME=${usersHome}`, process.execPath, "--", binaries.skepd, docker, ...this.#daemonArgs].join(" "))}`);
    await this.shell(`${showCheckout}; PATH=/usr/bin:$PATH systemctl start skepd`);
    await until(`the API of ${name}`, 120_000, () =>
      this.daemon.api("GET", "/_ping").then(Boolean, () => false),
    );
  }
}
