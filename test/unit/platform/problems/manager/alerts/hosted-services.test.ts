import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import { silentLogger } from "../../../../../../src/base/log.ts";
import type { Problem } from "../../../../../../src/gen/skep/Problem.ts";
import type { Webhook } from "../../../../../../src/gen/skep/Webhook.ts";
import { Notifier } from "../../../../../../src/platform/problems/manager/alerts/notifier.ts";
import {
  type Message,
  openAlertsAfter,
} from "../../../../../../src/platform/problems/manager/alerts/plan-message.ts";
import { postMessage } from "../../../../../../src/platform/problems/manager/alerts/post-message.ts";
import {
  problemOf,
  swarmSubject,
} from "../../../../../../src/platform/problems/manager/detection/problem.ts";
import { ControlDaemon } from "../../../../../support/cluster/control-daemon.ts";
import { AlertServices, routingKey } from "../../../../../support/fakes/alert-services.ts";
import { aCluster } from "../../../../../support/fakes/builders.ts";
import { FakeClock } from "../../../../../support/fakes/fake-clock.ts";
import {
  createMemoryStore,
  type MemoryStore,
} from "../../../../../support/fakes/memory-proposer.ts";
import { aHost } from "../../../../../support/fakes/states.ts";
import { partOf } from "../../../../../support/tables.ts";

describe("PagerDuty and Google Chat", () => {
  let services: AlertServices;
  let urls: Awaited<ReturnType<AlertServices["start"]>>;
  /** "+" for an open incident, "-" for a resolved one. */
  const incidents = () =>
    services.incidents.map(({ isOpen, payload }) => `${isOpen ? "+" : "-"}${payload.severity}`);

  beforeEach(async () => {
    services = new AlertServices();
    urls = await services.start();
  });
  afterEach(() => {
    services.stop();
    assert.deepEqual(services.rejections, []);
  });

  describe("with single messages", () => {
    let told: Problem[];
    const problem = (id: string, more: Partial<Problem> = {}) => ({
      ...problemOf(swarmSubject, "quorum", more.text ?? id, id),
      id,
      ...more,
    });
    const post = async (message: Partial<Message>, kind = "pagerduty", url = urls.pagerDuty) => {
      const whole = { begun: [], over: [], ...message };
      const webhook = partOf<Webhook>({ url, kind, name: "shop", told });
      const error = await postMessage(webhook, whole, { clock: new FakeClock() });
      told = openAlertsAfter(told, whole);
      return error;
    };
    const [cause, effect] = [problem("a"), problem("b", { causeId: "a" })];
    beforeEach(() => {
      told = [];
    });

    it("reject Slack's format", async () => {
      for (const url of [urls.googleChat, urls.pagerDuty.replace(/\?.*/, "")])
        assert.match(await post({ begun: [cause] }, "slack", url), /status 400/);
      assert.match(services.rejections.splice(0).join(), /field begun.*field text/);
    });

    it("show a user's text as text, and a long list in part", async () => {
      const text = `<users/all> \`\`\` *a_b* <https://a.test|c> ${"ü".repeat(200)}`;
      const begun = Array.from({ length: 500 }, (_, n) => problem(`p${n}`, { text }));
      assert.equal(await post({ begun }, "google-chat", urls.googleChat), "");
      const [shown = ""] = services.chatTexts;
      assert.match(shown, /^```\nshop: 500 problems\n.*\*a_b\*.*more: see "skep status"\n```$/s);
      assert.doesNotMatch(shown.slice(3, -3), /``|<\w/);
    });

    it("have one incident until a cause and its consequences are over", async () => {
      await post({ begun: [cause, effect] });
      await post({ over: [cause] });
      assert.deepEqual(incidents(), ["+warning"]);
      assert.equal(services.incidents[0]?.payload.summary, "shop: a; b");
      await post({ over: [effect] });
      assert.deepEqual(incidents(), ["-warning"]);
    });

    it("page when a warning turns critical, and not when it improves", async () => {
      await post({ begun: [cause] });
      await post({ causes: [cause], begun: [{ ...effect, severity: "critical" }] });
      await post({ better: [effect] });
      assert.deepEqual(incidents(), ["-warning", "+critical"]);
      await post({ over: [cause, effect] });
      assert.deepEqual(incidents(), ["-warning", "-critical"]);
    });

    it("move a problem that outlives its cause to its own incident", async () => {
      await post({ begun: [cause, { ...effect, severity: "critical" }] });
      await post({ over: [cause], better: [problem("b")] });
      assert.deepEqual(incidents(), ["-critical", "+warning"]);
    });

    it("keep the incidents of two swarms apart", async () => {
      await post({ begun: [cause], clusterId: "one" });
      await post({ over: [cause], clusterId: "two" });
      assert.deepEqual(incidents(), ["+warning"]);
    });

    it("stay within the limits of keys, summaries and events", async () => {
      const [id, text] = ["n".repeat(300), "😀".repeat(499)];
      const effects = Array.from({ length: 999 }, (_, n) =>
        problem(`p${n}`, { text, causeId: id }),
      );
      const all = [problem(id, { text }), ...effects];
      assert.deepEqual([await post({ begun: all }), await post({ over: all })], ["", ""]);
      assert.deepEqual(incidents(), ["-warning"]);
      assert.equal(services.incidents[0]?.payload.custom_details?.more, 950);
    });
  });

  describe("with the notifier", () => {
    let memory: MemoryStore;
    let notifier: Notifier;
    let isLeader: boolean;
    let posting: Promise<string> | undefined;
    const startNotifier = (): void => {
      notifier = new Notifier({
        ...memory,
        nodeId: "node1",
        log: silentLogger,
        isLeader: () => isLeader,
        hasLeader: () => isLeader,
        readBarrier: async () => {},
        beat: async () => "",
        post(webhook, message) {
          posting = postMessage(webhook, message, { clock: new FakeClock() });
          return posting;
        },
      });
      notifier.start();
    };
    const restart = () => notifier.stop().then(startNotifier);
    const wait = async (seconds: number) => {
      for (let passed = 0; passed < seconds; passed += 5) {
        await memory.clock.run(5_000);
        await posting;
      }
    };
    const set = (count: number, state: "DOWN" | "READY_NODE") =>
      memory.store.update((tx) => {
        for (let n = 1; n <= count; n += 1) {
          const node = must(tx.get("node", `node${n}`), "the node");
          tx.update("node", { ...node, status: { state, message: "", addr: "" } });
        }
      });
    beforeEach(() => {
      memory = createMemoryStore();
      const webhook = { url: urls.pagerDuty, kind: "pagerduty", after: { seconds: 60 } };
      memory.seed("cluster", aCluster({ webhook }));
      memory.seed("node", ...Array.from({ length: 25 }, (_, n) => aHost(n + 1)));
      isLeader = true;
      startNotifier();
    });
    afterEach(() => notifier.stop());

    it("open one incident however often the delivery is retried", async () => {
      services.losesResponses = true;
      await set(1, "DOWN");
      await wait(120);
      await restart();
      services.losesResponses = false;
      await wait(120);
      assert.deepEqual(incidents(), ["+critical"]);
      await set(1, "READY_NODE");
      await wait(90);
      assert.deepEqual(incidents(), ["-critical"]);
    });

    it("resolve an incident whose delivery was never confirmed, under the next leader", async () => {
      services.losesResponses = true;
      await set(1, "DOWN");
      await wait(120);
      assert.match(memory.store.view().cluster()?.webhook?.error ?? "", /status 500/);
      await notifier.stop();
      await set(1, "READY_NODE");
      services.losesResponses = false;
      startNotifier();
      await wait(30);
      assert.deepEqual(incidents(), ["-critical"]);
      const { unconfirmed, error } = must(memory.store.view().cluster()?.webhook, "the webhook");
      assert.deepEqual([unconfirmed?.ids, error], [[], ""]);
    });

    it("get all incidents despite a rate limit", async () => {
      await set(25, "DOWN");
      for (let minute = 0; minute < 8; minute += 1) {
        services.quota = 30;
        await wait(60);
      }
      assert.deepEqual(incidents(), new Array(25).fill("+critical"));
    });

    it("resolve the lack of a leader after a restart", async () => {
      isLeader = false;
      await wait(90);
      await restart();
      await wait(30);
      assert.deepEqual(incidents(), ["+critical"]);
      isLeader = true;
      await wait(90);
      assert.deepEqual(incidents(), ["-critical"]);
    });
  });

  describe("in the CLI", () => {
    let daemon: ControlDaemon;
    const webhook = (...args: string[]) => daemon.skep("swarm", "webhook", ...args);
    beforeEach(async () => {
      daemon = await ControlDaemon.start();
    });
    afterEach(() => daemon.stop());

    it("take a test, and the key is never shown", async () => {
      await webhook("set", "--kind=google-chat", urls.googleChat);
      await webhook("test");
      assert.match(services.chatTexts.join(), /this is a test/);
      const results = [
        await webhook("set", "--kind=pagerduty", urls.pagerDuty),
        await webhook("test"),
        await webhook("show", "--json"),
      ];
      assert.deepEqual(incidents(), ["-info"]);
      assert.ok(results.every(({ exitCode, output }) => !exitCode && !output.includes(routingKey)));
    });
  });
});
