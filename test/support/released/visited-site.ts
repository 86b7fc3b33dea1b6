import assert from "node:assert/strict";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { runCommand } from "../../../src/base/command.ts";
import { scriptImage } from "../cluster/script-service.ts";
import type { TestCluster } from "../cluster/test-cluster.ts";
import type { TestHost } from "../cluster/test-hosts.ts";
import { withLookups } from "../networks/lookup-load.ts";
import { application, database } from "../networks/lookup-site.ts";
import { DeployProject } from "../projects/deploy-project.ts";
import { assertAllAnswered, startRequestLoad } from "../routes/request-load.ts";
import { SiteClient } from "../routes/sites.ts";

const running = (script: string) => ({
  image: scriptImage.tag,
  command: ["sh", "-c", script.replaceAll("$", "$$$$")],
  stop_signal: "SIGKILL",
});
const update_config = { monitor: "1s" };
const compose = {
  services: {
    db: {
      ...running(database),
      volumes: ["rows:/rows"],
      deploy: { update_config, labels: { "skep.database": "true" } },
    },
    app: {
      ...running(application),
      ports: ["8080:80"],
      "x-routes": ["site.test:80,http=serve", "staff.test:80,login=staff"],
      healthcheck: { test: ["CMD", "true"], interval: "2s" },
      deploy: { update_config, mode: "global" },
    },
    editor: {
      ...running("exec sleep 100000"),
      volumes: ["./notes:/notes"],
      deploy: { update_config },
    },
  },
  networks: { default: { driver_opts: { encrypted: "" } } },
  volumes: { rows: {} },
  secrets: { staff: { file: "staff.txt" } },
};

const staffPage = "https://staff.test/cgi-bin/ask";
const basic = (login: string) => ({ headers: { authorization: `Basic ${btoa(login)}` } });
const visitors = [
  { who: "a stranger", options: {}, status: 401 },
  { who: "a wrong password", options: basic("ann:guess"), status: 401 },
  { who: "the user", options: basic("ann:sesame"), status: 200 },
];

/**
 * The stack "site", and its visitors on a host outside the cluster. It has a public route, a route with a login, a
 * published port, an encrypted network, a database, and a task with a writable project file. 0.4.0 can deploy it.
 */
export class VisitedSite {
  readonly #cluster: TestCluster;
  readonly #outside: TestHost;
  readonly #project: DeployProject;

  constructor(cluster: TestCluster, outside: TestHost) {
    this.#cluster = cluster;
    this.#outside = outside;
    this.#project = new DeployProject(cluster.first, "site", {
      "compose.yaml": JSON.stringify(compose),
      "staff.txt": "ann:sesame\n",
      notes: "project\n",
    });
  }

  /** Adds the shortest restore policy to the compose file. */
  coverDatabase(): void {
    const policy = { schedule: "0 0 29 2 *", "restore-after": "1m", "max-loss": "1h" };
    this.#project.write({
      "compose.yaml": JSON.stringify({ ...compose, "x-skep-backup": policy }),
    });
  }

  /** Deploys with the client of a build, and resolves with its output. */
  async deploy(build: string): Promise<string> {
    const args = ["-H", `unix://${this.#cluster.first.socket}`, "deploy", "--resolve-image=never"];
    const options = { cwd: this.#project.folder, timeoutMs: 240_000 };
    const { stdout, stderr } = await runCommand(join(build, "bin/skep"), args, options);
    return stdout + stderr;
  }

  async untilServed(): Promise<void> {
    for (const daemon of this.#cluster.members) {
      const client = new SiteClient(this.#outside, daemon);
      await client.until("http://site.test/cgi-bin/ask");
      for (const { options, status } of visitors) await client.until(staffPage, status, options);
    }
  }

  /** Throws if any request or lookup during `action` fails on any node, or if the login ever decides wrongly. */
  async underRequests(action: () => Promise<void>): Promise<void> {
    const pids = (await this.#cluster.containersOf("site_app")).map(({ pid }) => pid);
    const loads = { "the routing mesh": this.#startLoad(8080), "the route": this.#startLoad(80) };
    try {
      await withLookups({ pids, names: ["db", "tasks.app"] }, () => this.#withLogins(action));
    } finally {
      await Promise.all(Object.values(loads).map((load) => load.stop()));
    }
    for (const [path, load] of Object.entries(loads)) {
      const result = await load.stop();
      assertAllAnswered(result, `requests through ${path}`);
      assert.deepEqual(Object.keys(result.bodies), ["rows"]);
    }
  }

  #startLoad(port: number) {
    const urls = this.#cluster.members.map(({ host }) => `http://${host.ip}:${port}/cgi-bin/ask`);
    const namespace = `/run/netns/${this.#outside.name}`;
    return startRequestLoad(namespace, urls.join(" "), 10, 900, "site.test");
  }

  async #withLogins(action: () => Promise<void>): Promise<void> {
    const surprises: string[] = [];
    let isDone = false;
    const visits = this.#cluster.members.map(async (daemon) => {
      const client = new SiteClient(this.#outside, daemon);
      while (!isDone) {
        for (const { who, options, status } of visitors) {
          const got = await client.visit(staffPage, options).then((it) => it.status, String);
          if (got !== status) surprises.push(`${who} at ${daemon.host.name}: ${got}`);
        }
        await pause(250);
      }
    });
    try {
      await action();
    } finally {
      isDone = true;
      await Promise.all(visits);
    }
    assert.deepEqual(surprises, []);
  }
}
