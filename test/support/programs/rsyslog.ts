import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { OutsideCa } from "../certificates/site-certificates.ts";
import { readText, type TestHost } from "../cluster/test-hosts.ts";
import { writeFiles } from "../folders.ts";
import { until } from "../until.ts";

const unpacked = join(process.env["SKEP_TEST_CACHE"] ?? "/var/cache/skep-test", "unpacked");
const libraries = `${unpacked}/usr/lib/${process.arch === "x64" ? "x86_64" : "aarch64"}-linux-gnu`;
const program = `${unpacked}/usr/sbin/rsyslogd`;

/** A message, as rsyslog has parsed it. */
export type SyslogRecord = Readonly<
  Record<"input" | "stack" | "service" | "task" | "node" | "kind" | "text", string>
>;

/** Debian's rsyslogd on a test host. It takes UDP and TCP at port 514, and TLS at 6514. */
export class TestRsyslog {
  readonly caFile: string;
  readonly #host: TestHost;
  readonly #folder: string;
  #process: ChildProcess | undefined;

  constructor(host: TestHost) {
    if (!existsSync(program)) throw new Error("rsyslogd is missing: run scripts/install-deps");
    const ca = new OutsideCa();
    const folder = join(host.stateDir, "rsyslog");
    const fields = ["stack", "service", "task", "node"].map(
      (name) => `%$!rfc5424-sd!skep@32473!${name}%`,
    );
    const config = `
global(maxMessageSize="20k" defaultNetstreamDriverCAFile="${folder}/ca" defaultNetstreamDriverCertFile="${folder}/cert" defaultNetstreamDriverKeyFile="${folder}/key")
module(load="imudp")
module(load="imptcp")
module(load="imtcp" streamDriver.name="ossl" streamDriver.mode="1" streamDriver.authMode="anon")
module(load="mmpstrucdata")
template(name="line" type="string" string="%inputname%|${fields.join("|")}|%msgid%|%msg%\\n")
ruleset(name="swarm") {
  action(type="mmpstrucdata")
  action(type="omfile" file="${folder}/lines" template="line")
}
input(type="imudp" port="514" name="udp" ruleset="swarm")
input(type="imptcp" port="514" name="tcp" ruleset="swarm")
input(type="imtcp" port="6514" name="tls" ruleset="swarm")
`;
    this.#host = host;
    this.#folder = writeFiles(folder, { config, ca: ca.root, ...ca.issue({ names: [host.ip] }) });
    this.caFile = join(folder, "ca");
  }

  /** It ends with the host at the latest. */
  async start(): Promise<void> {
    const args = ["-n", "-iNONE", `-f${this.#folder}/config`, `-M${libraries}/rsyslog`];
    this.#process = this.#host.spawn("env", [`LD_LIBRARY_PATH=${libraries}`, program, ...args], {
      stdio: "ignore",
    });
    await until("rsyslogd listens", 30_000, async () =>
      (await this.#host.exec(["ss", "-ltn"])).includes(":6514"),
    );
  }

  async stop(): Promise<void> {
    if (this.#process?.kill("SIGTERM")) await once(this.#process, "exit");
  }

  records(): SyslogRecord[] {
    return readText(join(this.#folder, "lines"))
      .split("\n")
      .slice(0, -1)
      .map((line) => {
        const [input = "", stack = "", service = "", task = "", node = "", kind = "", ...text] =
          line.split("|");
        return { input, stack, service, task, node, kind, text: text.join("|") };
      });
  }
}
