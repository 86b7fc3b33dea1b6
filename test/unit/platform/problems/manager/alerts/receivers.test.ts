import assert from "node:assert/strict";
import * as fc from "fast-check";
import { must } from "../../../../../../src/base/assert.ts";
import { silentLogger } from "../../../../../../src/base/log.ts";
import type { Problem } from "../../../../../../src/gen/skep/Problem.ts";
import type { Webhook } from "../../../../../../src/gen/skep/Webhook.ts";
import { Notifier } from "../../../../../../src/platform/problems/manager/alerts/notifier.ts";
import {
  problemsFor,
  unwatchedBy,
} from "../../../../../../src/platform/problems/manager/alerts/route-problems.ts";
import { escalateIf } from "../../../../../../src/platform/problems/manager/detection/levels.ts";
import {
  problemOf,
  swarmSubject,
} from "../../../../../../src/platform/problems/manager/detection/problem.ts";
import { deliveryProblem } from "../../../../../../src/platform/problems/manager/detection/receiver-problems.ts";
import { ControlDaemon } from "../../../../../support/cluster/control-daemon.ts";
import { aCluster, aNode } from "../../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../../support/fakes/memory-proposer.ts";
import { table } from "../../../../../support/tables.ts";

const facts = { previews: new Set(["shop-pr-7"]), routed: new Set(["shop"]) };
const east = { object: "node", objectId: "e", name: "east", stack: "" };
const web = (stack: string) => ({ object: "service", objectId: "", name: `${stack}_web`, stack });
const down = problemOf(east, "node-down", "node east is down");
const failed = (stack: string) => problemOf(web(stack), "release", `${stack} failed`);
const outage = (stack: string) =>
  escalateIf(true, "outage", {
    ...problemOf(web(stack), "outage", "no answers"),
    causeId: down.id,
  });
const proxies = escalateIf(true, "outage", problemOf(swarmSubject, "route", "no proxy"));
const only = (...stacks: string[]) => ({ scope: { stacks, hosts: false } });
const hosts = { scope: { stacks: [], hosts: true } };

table(
  "the problems of a receiver",
  ([receiver, ...problems]: [Partial<Webhook>, ...Problem[]]) =>
    problemsFor({ told: [], ...receiver }, problems, facts).map(({ text }) => text),
  {
    "are by default all but a preview's": [
      [{}, down, failed("shop"), failed("shop-pr-7")],
      ["node east is down", "shop failed"],
    ],
    "are those of its stacks": [
      [only("shop"), down, failed("shop"), failed("staging")],
      ["shop failed"],
    ],
    "include a preview that it names": [
      [only("shop-pr-*"), failed("shop-pr-7")],
      ["shop-pr-7 failed"],
    ],
    "include what a host does to its stack, with the cause": [
      [only("shop"), down, outage("shop"), outage("staging")],
      ["no answers; the cause is that node east is down"],
    ],
    "are no stack's if it is for the hosts": [[hosts, down, outage("shop")], ["node east is down"]],
    "include a disk that a preview fills if it is for the hosts": [
      [hosts, problemOf({ ...east, stack: "shop-pr-7" }, "disk-filling", "filling")],
      ["filling"],
    ],
    "include the loss of all proxies if its stack has a route": [
      [only("shop"), proxies],
      ["no proxy"],
    ],
    "leave that out if it has none": [[only("worker"), proxies], []],
    "begin at its severity": [
      [{ severity: "critical" }, down, failed("shop")],
      ["node east is down"],
    ],
    "include the milder cause of an outage": [
      [{ severity: "outage" }, down, outage("shop")],
      ["node east is down", "no answers"],
    ],
    "keep an open alert that has become milder": [
      [{ severity: "critical", told: [failed("shop")] }, failed("shop")],
      ["shop failed"],
    ],
    "include the failure of another receiver, but not its own": [
      [{ receiver: "chat" }, deliveryProblem({ receiver: "chat" }), deliveryProblem({})],
      [deliveryProblem({}).text],
    ],
  },
);

table(
  "what alerts nobody",
  (receivers: Partial<Webhook>[]) =>
    unwatchedBy(
      receivers.map((it) => ({ url: "u", ...it })),
      ["", "shop", "blog", "shop-pr-7"],
      facts,
    ),
  {
    "is nothing with the default": [[{}], { stacks: [], hosts: false }],
    "is the rest": [[only("shop")], { stacks: ["blog"], hosts: true }],
    "is everything with only a heartbeat": [
      [{ url: "" }],
      { stacks: ["blog", "shop"], hosts: true },
    ],
  },
);

describe("several receivers", () => {
  it("each get the start and the end of their own alerts, whichever of the others hang", async () => {
    const receiver = fc.record({ hosts: fc.boolean(), hangs: fc.boolean(), isCalm: fc.boolean() });
    const property = fc.asyncProperty(
      fc.array(receiver, { minLength: 1, maxLength: 5 }),
      async (drawn) => {
        const memory = createMemoryStore();
        const { store, clock } = memory;
        const list = drawn.map(({ hosts, isCalm }, index) => ({
          ...{ receiver: `${index}`, url: `http://hook/${index}`, after: { seconds: 60 } },
          scope: { stacks: ["shop"], hosts },
          ...(isCalm && { severity: "outage" }),
        }));
        memory.seed("cluster", aCluster({ receivers: { list } }));
        memory.seed("node", aNode({ id: "e" }));
        const got = drawn.map((): string[] => []);
        const hanging = Promise.withResolvers<string>();
        const notifier = new Notifier({
          ...{ nodeId: "a", store, clock, log: silentLogger, readBarrier: async () => {} },
          ...{ isLeader: () => true, hasLeader: () => true },
          async post({ receiver: name }, { begun, over }) {
            if (drawn[Number(name)]?.hangs) return await hanging.promise;
            got[Number(name)]?.push(
              ...begun.map(({ kind }) => `+${kind}`),
              ...over.map(({ kind }) => `-${kind}`),
            );
            return "";
          },
        });
        notifier.start();
        for (const state of ["DOWN", "READY_NODE"] as const) {
          await store.update((tx) =>
            tx.update("node", {
              ...must(tx.get("node", "e"), "e"),
              status: { state, message: "", addr: "" },
            }),
          );
          await clock.run(150_000);
        }
        hanging.resolve("no answer");
        await notifier.stop();
        const want = drawn.map(({ hosts, hangs, isCalm }) =>
          hosts && !hangs && !isCalm ? ["+node-down", "-node-down"] : [],
        );
        assert.deepEqual(got, want);
      },
    );
    await fc.assert(property, { numRuns: 20 });
  });
});

describe("skep swarm webhook, with receivers", () => {
  let daemon: ControlDaemon;
  const skep = async (line: string, expected = 0) => {
    const { output, exitCode } = await daemon.skep("swarm", "webhook", ...line.split(" "));
    assert.equal(exitCode, expected, output);
    assert.doesNotMatch(output, /hush/);
    return output;
  };
  const cluster = () => daemon.memory.store.view().cluster();

  beforeEach(async () => {
    daemon = await ControlDaemon.start();
  });
  afterEach(() => daemon.stop());

  it("keeps each receiver's settings, and says what alerts nobody", async () => {
    assert.match(
      await skep("set -r on-call --stack shop --severity critical http://a.test/hush"),
      /Alerts for shop are sent.*no receiver gets the alerts for the hosts/s,
    );
    await skep("set http://b.test/hush");
    await skep("set -r on-call --after 5m");
    assert.match(
      await skep("ls"),
      /default +all stacks, and the hosts +warning.*\non-call +shop +critical +http:\/\/a.test /,
    );
    assert.match(await skep("show -r on-call"), /After: +300s/);
    assert.match(await skep("unset"), /default is removed.*no receiver gets/s);
    for (const line of ["unset", "test"])
      assert.match(await skep(line, 1), /no receiver default: "skep swarm webhook ls"/);
    assert.match(await skep("unset -r on-call"), /no webhook now/);
    assert.doesNotMatch(JSON.stringify(cluster()), /hush/);
  });

  it("needs no feature for the default receiver, and never shows a URL with the swarm", async () => {
    await skep("set http://b.test/hush");
    assert.deepEqual(cluster()?.features, []);
    await skep("set -r chat http://a.test/hush");
    assert.deepEqual(cluster()?.features, ["alert-receivers"]);
    assert.doesNotMatch(JSON.stringify(await daemon.served.cluster.getCluster({})), /hush/);
  });

  for (const [line, message] of [
    ["unset -r typo", /no receiver typo/],
    ["set -r new --stack shop", /give its URL/],
    ["set -r a --stack a*b http://a.test", /"a\*b" is not the name of a stack/],
    ["set -r a --heartbeat http://a.test", /without --receiver/],
    ["set --severity loud http://a.test", /--severity/],
  ] as const) {
    it(`refuses "${line}"`, async () => {
      const { output, exitCode } = await daemon.skep("swarm", "webhook", ...line.split(" "));
      assert.notEqual(exitCode, 0);
      assert.match(output, message);
      assert.ok(!cluster()?.receivers && !cluster()?.webhook);
    });
  }
});
