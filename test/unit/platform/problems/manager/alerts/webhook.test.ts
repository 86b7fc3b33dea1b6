import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { stackLabel } from "../../../../../../src/api/syntax/stack-label.ts";
import type { ProblemsJson } from "../../../../../../src/api/wire/problem.ts";
import { ClusterError } from "../../../../../../src/base/errors.ts";
import { createControlApi } from "../../../../../../src/manager/control/control-api.ts";
import { requestFor } from "../../../../../../src/platform/problems/manager/alerts/webhook-request.ts";
import {
  problemOf,
  swarmSubject,
} from "../../../../../../src/platform/problems/manager/detection/problem.ts";
import { withLocalResponses } from "../../../../../../src/platform/wiring/manager/control/local-responses.ts";
import { ControlDaemon } from "../../../../../support/cluster/control-daemon.ts";
import { aNode, aService, aServiceSpec } from "../../../../../support/fakes/builders.ts";
import { seededRandom } from "../../../../../support/seeded-random.ts";
import { GuardedApi } from "../../../../rest/access/guarded-api.ts";
import { ago, task } from "../detection/tasks.ts";

describe("the request to a webhook", () => {
  const problem = (text: string) => problemOf(swarmSubject, "quorum", text);

  it("for a chat has text in which nothing mentions or links", () => {
    const message = { begun: [problem("<!channel> @all [a](b) & c")], over: [problem("x")] };
    const { url, body } = requestFor(
      { url: "https://chat.test/hooks/k", kind: "slack", name: "" },
      message,
    );
    const listed = [
      {
        id: "swarm/swarm/quorum",
        kind: "quorum",
        severity: "warning",
        object: "swarm",
        name: "swarm",
        stack: "",
      },
    ];
    assert.equal(url.href, "https://chat.test/hooks/k");
    assert.deepEqual(body, {
      text: "Skep: 1 problem, and 1 problem is over\nPROBLEM: &lt;!channel&gt; @\u200ball [a]\u200b(b) &amp; c\nOVER: x",
      begun: listed,
      over: listed,
    });
  });

  it("for Discord fits into 2,000 characters, also at its URL for Slack's JSON", () => {
    const begun = Array.from({ length: 100 }, () => problem("a_b ".repeat(20)));
    const webhook = {
      url: "https://chat.test/api/webhooks/1/k/slack",
      kind: "slack",
      name: "_".repeat(60),
    };
    const { url, body } = requestFor(webhook, { begun, over: [] });
    assert.equal(url.pathname, "/api/webhooks/1/k");
    assert.ok("content" in body && String(body.content).length <= 2000);
    assert.match(JSON.stringify(body), /PROBLEM: a\\\\_b.*more.*"allowed_mentions":\{"parse":\[\]/);
  });

  it("lists the services of a lost host before it runs out of room for its volumes", () => {
    const effect = (object: string, n: number) => ({
      ...problem(`${object} ${n}; ${"advice ".repeat(object === "volume" ? 60 : 1)}`),
      id: `${object}${n}`,
      object,
      causeId: "swarm/swarm/quorum",
    });
    const volumes = Array.from({ length: 30 }, (_, n) => effect("volume", n));
    const begun = [problem("lost"), ...volumes, effect("service", 1), effect("service", 2)];
    const webhook = { url: "https://chat.test/k", kind: "slack", name: "" };
    assert.match(
      JSON.stringify(requestFor(webhook, { begun, over: [] }).body),
      /PROBLEM: lost.*↳ volume 0.*↳ service 1.*↳ service 2.*and 24 more/,
    );
  });

  it("for ntfy goes to its root, and fits into 4,096 bytes", () => {
    const begun = Array.from({ length: 100 }, (_, n) => ({
      ...problem('"ü'.repeat(300)),
      id: `p${n}`,
    }));
    const webhook = { url: "https://:tk@push.test/ntfy/shop?auth=a", kind: "ntfy", name: "shop" };
    const { url, body } = requestFor(webhook, { begun, over: [] });
    const json = JSON.stringify(body);
    assert.equal(url.href, "https://:tk@push.test/ntfy/?auth=a");
    assert.match(
      json,
      /^\{"topic":"shop","title":"shop: 100 problems","message":"PROBLEM.*and 98 more.*"priority":4/,
    );
    assert.ok(Buffer.byteLength(json) <= 4096);
  });
});

describe("problems, failures and the webhook in the API", () => {
  let daemon: ControlDaemon;
  let api: GuardedApi;
  const set = (...args: string[]) => daemon.skep("swarm", "webhook", "set", ...args);

  beforeEach(async () => {
    daemon = await ControlDaemon.start();
    api = new GuardedApi(daemon, "ci: deploy=shop\nbob: read");
  });
  afterEach(() => daemon.stop());

  const breakStacks = (): void => {
    daemon.memory.seed("node", aNode({ status: { state: "DOWN" } }));
    for (const name of ["shop", "bank"]) {
      const spec = aServiceSpec({ annotations: { name, labels: { [stackLabel]: name } } });
      const records = [
        { taskId: name, at: ago(60), cause: "oom", count: 3, logLines: ["\x1b[2Jbye"] },
      ];
      daemon.memory.seed("service", aService({ id: name, spec, failures: { records } }));
      daemon.memory.seed("task", task("FAILED", 1, "oom", { id: name, serviceId: name }));
    }
  };

  it("send a card to Teams, and call a heartbeat URL that stays secret", async () => {
    const seen: string[] = [];
    const server = createServer(async (request, response) => {
      seen.push(`${request.method} ${request.url} ${(await request.toArray()).join("")}`);
      response.end();
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const shown = async () => (await daemon.skep("swarm", "webhook", "show", "--json")).output;
    try {
      await set(
        `${origin}/workflows/1/triggers/manual`,
        "--heartbeat",
        `${origin}/token?status=up`,
      );
      await set("--name", "shop");
      assert.match((await set("--heartbeat", "token")).output, /its heartbeat must begin with/);
      await daemon.skep("swarm", "webhook", "test");
      assert.match(seen[0] ?? "", /^POST .*"attachments".*"AdaptiveCard".*shop: this is a test/);
      assert.equal(seen[1], "GET /token?status=up ");
      assert.equal(JSON.parse(await shown()).HeartbeatServer, origin);
      await set("--heartbeat", "off");
      assert.doesNotMatch(await shown(), /Heartbeat/);
    } finally {
      server.close();
    }
  });

  it("make skep status exit with 1", async () => {
    assert.deepEqual(await daemon.skep("status"), {
      exitCode: 0,
      output: "No problems found.",
      streams: [],
      writes: [],
    });
    breakStacks();
    const { exitCode, output } = await daemon.skep("status");
    assert.match(
      output,
      /^replicas +critical .* ago +service shop runs 0 of 1 tasks: oom\n.*\nnode-down +critical .* ago +node host1 is down$/m,
    );
    assert.equal(exitCode, 1);
    assert.match((await daemon.skep("top")).output, /^shop +down +0 /m);
    const failures = await daemon.skep("service", "failures", "shop");
    assert.match(
      failures.output,
      /^\(2 more failures\)\n\n2023-11-14T22:12:20Z .*: oom\n.*\n {2}\| \\x1b\[2Jbye$/,
    );
  });

  it("are silenced by an administrator, by name or kind", async () => {
    breakStacks();
    const silenced = async () =>
      (await api.allowed<ProblemsJson>("bob", "GET /swarm/problems")).Problems.flatMap(
        ({ Name, SilencedUntil }) => (SilencedUntil ? Name : []),
      );
    assert.match((await daemon.skep("swarm", "silence")).output, /give a name, a kind/);
    assert.match(
      (await daemon.skep("swarm", "silence", "bank", "--kind=job")).output,
      /no problem at the moment/,
    );
    assert.match((await daemon.skep("swarm", "silence", "shop")).output, /service shop runs 0/);
    await daemon.skep("swarm", "silence", "--kind=node-down", "--for=2h");
    assert.deepEqual(await silenced(), ["shop", "host1"]);
    assert.match((await daemon.skep("status")).output, /critical, silenced.*\nany +node-down/s);
    assert.equal(
      (await api.allowed<ProblemsJson>("ci", "GET /swarm/problems")).Silences,
      undefined,
    );
    await daemon.skep("swarm", "unsilence", "shop");
    assert.deepEqual(await silenced(), ["host1"]);
    assert.match((await daemon.skep("swarm", "unsilence", "shop")).output, /no such silence/);
    await assert.rejects(api.allowed("ci", "POST /swarm/silence"), /admin/);
  });

  it("show a deployer only nodes and the own stack", async () => {
    breakStacks();
    const names = async (user: string) =>
      (await api.allowed<ProblemsJson>(user, "GET /swarm/problems")).Problems.map(
        ({ Name }) => Name,
      );
    assert.deepEqual(await names("ci"), ["shop", "host1"]);
    assert.deepEqual(await names("bob"), ["shop", "bank", "host1"]);
    assert.match(JSON.stringify(await api.allowed("ci", "GET /services/shop/failures")), /bye/);
    await assert.rejects(api.allowed("ci", "GET /services/bank/failures"), /deploy=bank/);
    await assert.rejects(api.allowed("bob", "GET /swarm/webhook"), /admin/);
  });

  it("are listed by a follower whose leader does not answer", async () => {
    breakStacks();
    const deps = {
      ...daemon.memory,
      local: () => undefined,
      leaderAddress: () => "leader",
      channels: { unary: () => Promise.reject(new ClusterError("DEADLINE_EXCEEDED", "no")) },
      random: seededRandom(1),
    };
    const follower = withLocalResponses(createControlApi(deps), deps);
    const { problems } = await follower.listProblems({});
    assert.deepEqual(
      problems.map(({ kind }) => kind),
      ["no-leader"],
    );
  });

  it("never show the URL", async () => {
    const outputs = [await set("https://me:hush@ntfy.test/hush"), await set("--after=5m")];
    outputs.push(await daemon.skep("swarm", "webhook", "show"));
    assert.match(
      outputs[2]?.output ?? "",
      /Server: +https:\/\/ntfy.test\nKind: +ntfy\nAfter: +300s/,
    );
    const seen = [outputs, await daemon.served.cluster.getCluster({})];
    assert.doesNotMatch(JSON.stringify(seen), /hush/);
  });

  for (const [args, want] of [
    [[], /give its URL/],
    [["hush.test/x"], /must begin with https/],
    [["ftp://hush.test"], /must begin with https/],
    [["https://a.test/hush hush"], /no blanks/],
    [[`https://a.test/${"hush".repeat(500)}`], /at most 2000/],
    [["--kind=ntfy", "https://hush.test/"], /must end with its topic/],
  ] as const) {
    it(`refuse the webhook "${args.join(" ").slice(0, 40)}"`, async () => {
      const { output } = await set(...args);
      assert.match(output, want);
      assert.doesNotMatch(output, /hush/);
      assert.match((await daemon.skep("swarm", "webhook", "test")).output, /has no webhook/);
    });
  }
});
