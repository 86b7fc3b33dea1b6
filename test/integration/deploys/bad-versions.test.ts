import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, writeFileSync } from "node:fs";
import { connect } from "node:http2";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { ProblemsJson } from "../../../src/api/wire/problem.ts";
import type { ServiceJson } from "../../../src/api/wire/service.ts";
import { must } from "../../../src/base/assert.ts";
import { getJson, skep, TestCluster, tasksOf } from "../../support/cluster/test-cluster.ts";
import { binaries, type TestDaemon } from "../../support/cluster/test-daemon.ts";
import { SiteClient, siteImage, siteMounts } from "../../support/routes/sites.ts";
import { until } from "../../support/until.ts";

const waitMs = 240_000;
const hookUrl = "http://127.0.0.1:8099/hook";
const checked = { healthcheck: { test: ["CMD", "/bin/true"] } };

/** Each is a stack with one service, and goes from the first mode of `versions-main.ts` to the second. */
const sites: Record<string, readonly [string, string, object?]> = {
  hang: ["200", "hang", checked],
  close: ["200", "close", { ...checked, routes: ["close.test:80,http=serve,http2=on"] }],
  quiet: ["200", "500", checked],
  unvisited: ["200", "500"],
  renamed: ["200", "500"],
  grpc: ["200", "500", { routes: ["grpc.test:81,protocol=h2c,http=serve"] }],
  unprobed: ["200", "500", { deploy: { update_config: { "x-probe": false } } }],
  slow: ["200", "slow"],
  polls: ["200", "201", checked],
  streams: ["200", "201", checked],
  broken: ["500", "501"],
  unhealthy: [
    "200",
    "201",
    {
      healthcheck: {
        test: "[ $$MODE = 200 ] || { echo no database; exit 7; }",
        interval: "3s",
        retries: 1,
      },
    },
  ],
};

// Verdicts take up to a minute, so all cases run at the same time.
describe("versions that run, but may not work", function () {
  this.timeout(400_000);
  let cluster: TestCluster;
  let node: TestDaemon;
  let client: SiteClient;
  let load: NodeJS.Timeout | undefined;
  let receiver: ChildProcess | undefined;
  let told = "";
  let volumes: string[];

  const fileOf = (name: string, version: 0 | 1, more: object = {}): string => {
    const site = must(sites[name], name);
    const web = {
      image: siteImage.tag,
      command: ["/node", "/shared/versions.mjs"],
      environment: { MODE: site[version] },
      routes: [`${name}.test:80,http=serve`],
      stop_signal: "SIGKILL",
      volumes,
      ...site[2],
      ...more,
    };
    const file = join(node.host.stateDir, `${name}.json`);
    const services = name === "renamed" && version === 1 ? { front: web } : { web };
    writeFileSync(file, JSON.stringify({ services }));
    return file;
  };
  const deploy = (name: string, version: 0 | 1) =>
    skep(node, "deploy", "-d", "-p", name, "-f", fileOf(name, version), "--resolve-image=never");
  const outcomeOf = async (name: string) => {
    const hasEnded = async () =>
      /completed/.test(
        (await getJson<ServiceJson>(node, `/services/${name}_web`)).UpdateStatus?.State ?? "",
      );
    await until(`the end of the update of ${name}`, waitMs, hasEnded, 1_000);
    const { exitCode, stdout, stderr } = await node.skep("stack", "history", name, "2", "--wait");
    return { exitCode, output: stdout + stderr };
  };
  const untilProblem = (name: string, want: RegExp) =>
    until(
      `a problem ${want} of ${name}`,
      waitMs,
      async () => {
        const { Problems } = await getJson<ProblemsJson>(node, "/swarm/problems");
        return want.test(
          Problems.filter(({ Name }) => Name === name)
            .map(({ Text }) => Text)
            .join(),
        );
      },
      1_000,
    );
  const visit = (url: string, waitTimeoutMs: number): void => {
    client
      .begin(url)
      .setTimeout(waitTimeoutMs)
      .on("error", () => {})
      .on("response", (answer) => answer.resume())
      .end();
  };
  const visitByHttp2 = (url: string): void => {
    const session = connect(url, {
      createConnection: () => client.connect(url, { protocol: "h2" }),
    }).on("error", () => {});
    session
      .request()
      .on("error", () => {})
      .on("close", () => session.destroy())
      .resume();
  };
  const createJob = (name: string, script: string, ...flags: string[]) =>
    skep(
      node,
      "service",
      "create",
      "-d",
      `--name=${name}`,
      "--mode=replicated-job",
      "--network=host",
      "--stop-signal=KILL",
      "--no-resolve-image",
      ...flags,
      must(siteImage.tag, "the tag"),
      "/bin/sh",
      "-c",
      script,
    );

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 1, images: [siteImage] });
    node = cluster.first;
    client = new SiteClient(node.host, must(cluster.workers[0], "the worker"));
    const main = fileURLToPath(
      new URL("../../support/programs/webhook-receiver-main.js", import.meta.url),
    );
    receiver = node.host.spawn(process.execPath, [main, "127.0.0.1", "8099", "/hook"], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    receiver.stdout?.on("data", (data) => {
      told += data;
    });
    const folder = join(node.host.stateDir, "site");
    volumes = siteMounts(folder).map((flag) =>
      flag.replace(/.*source=(.*),target=(.*)/, "$1:$2:ro"),
    );
    copyFileSync(
      new URL("../../support/routes/versions-main.js", import.meta.url),
      join(folder, "versions.mjs"),
    );
    for (const name of Object.keys(sites)) await deploy(name, 0);
    load = setInterval(() => {
      for (const url of ["hang.test/a", "broken.test/a", "polls.test/poll", "streams.test/stream"])
        visit(`http://${url}`, 3_000);
      client.websocket("http://streams.test").then(
        ({ close }) => setTimeout(close, 3_000),
        () => {},
      );
      visitByHttp2("https://close.test");
    }, 500);
    for (const name of Object.keys(sites))
      await skep(node, "stack", "history", name, "1", "--wait");
    await createJob("stuck", "sleep 999", "--schedule=*/10 * * * * *");
    await createJob(
      "failing",
      "sleep 6; exit 3",
      "--schedule=*/10 * * * * *",
      "--restart-condition=none",
    );
    for (const name of Object.keys(sites).filter((key) => key !== "quiet")) await deploy(name, 1);
    await deploy("quiet", 1);
    for (let n = 0; n < 10; n += 1) await client.until("http://quiet.test/a", 500);
  });

  after(async () => {
    clearInterval(load);
    receiver?.kill();
    await cluster?.destroy();
  });

  it("show the output of a failed health check", async () => {
    const want = /health check failed with exit code 7:\n.*no database/;
    assert.match((await outcomeOf("unhealthy")).output, want);
    assert.match(await skep(node, "stack", "history", "unhealthy", "2"), want);
    await until(
      "the record",
      waitMs,
      async () => want.test(await skep(node, "service", "failures", "unhealthy_web")),
      1_000,
    );
    assert.doesNotMatch((await node.skep("status")).stdout, /no database/);
  });

  it("keep a job's failure a problem during its next run", async () => {
    await untilProblem("failing", /previous run has failed: .*exit \(3\)/);
    await skep(node, "service", "rm", "failing");
  });

  it("name a run that hangs, and end it at a time limit", async () => {
    await untilProblem("stuck", /later runs/);
    await skep(node, "service", "update", "-d", "--job-timeout=15s", "--args=/bin/true", "stuck");
    await until(
      "a further run",
      waitMs,
      async () => (await tasksOf(node, "stuck")).some(({ Status }) => Status.State === "complete"),
      500,
    );
    await untilProblem("stuck", /^$/);
    assert.match(await skep(node, "service", "failures", "stuck"), /time limit of 15 s/);
    await skep(node, "service", "rm", "stuck");
  });

  for (const [name, what, want] of [
    ["close", "closes the connections of HTTP/2 clients", /answered 5xx/],
    ["quiet", "fails the ten requests of a quiet site", /answered 5xx for \d+ of/],
    ["unvisited", "answers 500 without a visitor", /500 to Skep's GET of unvisited.test/],
    ["grpc", "does so by HTTP/2", /500 to Skep's GET/],
    ["hang", "hangs", /answered nothing to \d+ of/],
  ] as const) {
    it(`fail a release that ${what}`, async () => {
      const { exitCode, output } = await outcomeOf(name);
      assert.match(output, want);
      assert.equal(exitCode, 1);
      await client.until(`http://${name}.test/a`);
    });
  }

  it("fail a release that renames a site and breaks it", async () => {
    const { exitCode, stderr } = await node.skep("stack", "history", "renamed", "2", "--wait");
    assert.match(stderr, /renamed_front failed: it answers 500 to Skep's GET of renamed.test/);
    assert.equal(exitCode, 1);
    await client.until("http://renamed.test/a");
  });

  it("stay after a first deploy, which warns of them", async () => {
    const file = fileOf("broken", 0, {
      routes: ["first.test:80,http=serve"],
      deploy: { update_config: { monitor: "15s" } },
    });
    for (const head of ["Release", "No changes: release"]) {
      const { exitCode, stdout, stderr } = await node.skep(
        "deploy",
        "-p",
        "first",
        "-f",
        file,
        "--resolve-image=never",
      );
      assert.match(stderr, /first_web answered 500 to Skep's GET of first.test/);
      assert.match(stdout, new RegExp(`${head} 1 of stack first is deployed, but`));
      assert.equal(exitCode, 0);
    }
    await client.until("http://first.test/a", 500);
  });

  it("keep slow starters, long polls, streams, and what is no worse than before", async () => {
    for (const name of ["slow", "polls", "streams", "broken", "unprobed"]) {
      const { output } = await outcomeOf(name);
      const { Spec } = await getJson<ServiceJson>(node, `/services/${name}_web`);
      assert.match(JSON.stringify(Spec), new RegExp(`MODE=${sites[name]?.[1]}`), output);
    }
    await untilProblem("polls_web", /^$/);
  });

  it("get no GET with a health check, or if that is turned off", async () => {
    // Effect of compose: update_config.x-probe
    for (const name of ["slow", "polls", "unprobed"]) {
      const log = await skep(node, "service", "logs", "--raw", `${name}_web`);
      assert.equal(/^probed/m.test(log), name === "slow", name);
    }
  });

  it("are not called a success by a deploy that is interrupted", async () => {
    const file = fileOf("unvisited", 1, { labels: { "skep.bakup": "@daily" } });
    const endOf = async (args: string[], interrupt: (child: ChildProcess) => void) => {
      const child = spawn(binaries.skep, ["-H", `unix://${node.socket}`, ...args], {
        timeout: waitMs,
      });
      interrupt(child);
      const [chunks, [code]] = await Promise.all([child.stderr.toArray(), once(child, "exit")]);
      return `${code} ${chunks.join("")}`;
    };
    const atCtrlC = await endOf(
      ["deploy", "-p", "unvisited", "-f", file, "--resolve-image=never"],
      (child) =>
        child.stdout?.on(
          "data",
          (data) => !child.killed && /Deploying release/.test(String(data)) && child.kill("SIGINT"),
        ),
    );
    assert.match(atCtrlC, /^130 .*skep.bakup has no effect.*goes on with release 3.*--wait/s);
    const atClosedPipe = await endOf(["stack", "history", "unvisited", "3", "--wait"], (child) =>
      child.stdout?.destroy(),
    );
    assert.match(atClosedPipe, /^141 .*goes on with release 3/s);
  });

  it("are a problem while a site answers only errors", async () => {
    await untilProblem("broken_web", /fails its requests/);
    await skep(node, "swarm", "webhook", "set", "--after=1s", hookUrl);
    await until("the alert", waitMs, () =>
      /PROBLEM: service broken_web .*fails its requests/.test(told),
    );
    await skep(node, "service", "update", "-d", "--env-add=MODE=200", "broken_web");
    await untilProblem("broken_web", /^$/);
  });
});
