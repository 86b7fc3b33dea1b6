import assert from "node:assert/strict";
import { readdirSync, readlinkSync } from "node:fs";
import { must } from "../../../src/base/assert.ts";
import { readText } from "../../../src/base/read-text.ts";
import { TestCluster } from "../../support/cluster/test-cluster.ts";
import { webImage } from "../../support/images/web-image.ts";
import { until } from "../../support/until.ts";

describe("the processes of a health check", () => {
  let cluster: TestCluster;

  const api = async (path: string, body?: unknown): Promise<Record<string, unknown>> => {
    const answer = await cluster.first.api("POST", path, body);
    assert.ok(answer.status < 300, JSON.stringify(answer));
    return answer.body as Record<string, unknown>;
  };
  /** Starts a container whose health check runs `script` once. */
  const start = async (name: string, script: string, timeoutSeconds: number): Promise<void> => {
    await api(`/containers/create?name=${name}`, {
      Image: "skep-web:1",
      Entrypoint: ["sleep", "9000"],
      Healthcheck: {
        Test: ["CMD-SHELL", `mkdir /checked || exit 0; ${script}`],
        Interval: 1e9,
        Timeout: timeoutSeconds * 1e9,
      },
    });
    await api(`/containers/${name}/start`);
  };
  const execIn = (name: string, ...command: string[]) =>
    cluster.first.skep("exec", name, ...command);
  const sleepsIn = async (name: string): Promise<string> => {
    const { stdout } = await execIn(name, "ps", "-o", "args");
    return (stdout.match(/(?<=^sleep )\d+$/gm) ?? []).sort().join(" ");
  };
  const untilSleeps = (name: string, want: string) =>
    until(`the sleeps ${want}`, 60_000, async () => (await sleepsIn(name)) === want);
  const runcProcesses = (): string[] =>
    readdirSync("/proc").filter((pid) => {
      const words = /^\d+$/.test(pid) ? readText(`/proc/${pid}/cmdline`).split("\0") : [];
      const isOurs = words.some((word) => word.startsWith(cluster.first.host.stateDir));
      return isOurs && words[0]?.endsWith("runc") && words.includes("exec");
    });

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [webImage("1")] });
  });

  after(async () => {
    await cluster?.destroy();
  });

  it("inherit no file of the daemon, and end when the daemon is restarted", async () => {
    await start("restart", "sleep 9001 & sleep 9002", 9000);
    await untilSleeps("restart", "9000 9001 9002");
    const runc = must(runcProcesses()[0], "the runc of the check");
    const files = readdirSync(`/proc/${runc}/fd`).map((fd) =>
      readlinkSync(`/proc/${runc}/fd/${fd}`),
    );
    assert.deepEqual(
      files.filter((file) => /LOCK|LOG|MANIFEST|\.log$|\.ldb$/.test(file)),
      [],
    );
    await cluster.first.stop("SIGKILL");
    await cluster.first.start();
    await untilSleeps("restart", "9000");
    await until("the end of runc", 60_000, async () => runcProcesses().length === 0);
  });

  it("all end at the timeout, even in another session, and no other process does", async () => {
    const script = "(setsid sleep 9001 >/dev/null 2>&1 &); sleep 9002 || touch /went-on";
    await start("late", `until [ -e /go ]; do sleep 0.1; done; ${script}`, 15);
    await execIn("late", "sh", "-c", "sleep 9003 >/dev/null 2>&1 & touch /go");
    await untilSleeps("late", "9000 9001 9002 9003");
    await untilSleeps("late", "9000 9003");
    await until("the end of runc", 60_000, async () => runcProcesses().length === 0);
    assert.equal((await execIn("late", "test", "-e", "/went-on")).exitCode, 1);
  });

  it("end when the daemon shuts down", async () => {
    await start("shutdown", "sleep 9001 & sleep 9002", 9000);
    await untilSleeps("shutdown", "9000 9001 9002");
    await cluster.first.stop();
    await until("the end of runc", 60_000, async () => runcProcesses().length === 0);
    await cluster.first.start();
    assert.equal(await sleepsIn("shutdown"), "9000");
  });

  for (const [name, output] of [
    ["closed", ">/dev/null 2>&1"],
    ["open", ""],
  ] as const) {
    it(`stay if the check has finished in time, and left them behind with its output ${name}`, async () => {
      await start(name, `sleep 9001 ${output} & true`, 10);
      await until("a passed check", 60_000, async () => {
        const { body } = await cluster.first.api("GET", `/containers/${name}/json`);
        return JSON.stringify(body).includes('"Status":"healthy"');
      });
      await cluster.first.stop();
      await until("the end of runc", 60_000, async () => runcProcesses().length === 0);
      await cluster.first.start();
      assert.equal(await sleepsIn(name), "9000 9001");
    });
  }
});
