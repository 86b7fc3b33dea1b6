import { must } from "../../../../../../src/base/assert.ts";
import { silentLogger } from "../../../../../../src/base/log.ts";
import { paragraphsOf } from "../../../../../../src/platform/problems/manager/alerts/message-text.ts";
import { Notifier } from "../../../../../../src/platform/problems/manager/alerts/notifier.ts";
import { listProblems } from "../../../../../../src/platform/problems/manager/detection/find-problems.ts";
import { aCluster } from "../../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../../support/fakes/memory-proposer.ts";
import { aHost } from "../../../../../support/fakes/states.ts";
import { asyncTable, having } from "../../../../../support/tables.ts";

/** A number waits that many seconds. */
type Step =
  number | "no leader" | `${"lose" | "drain and lose" | "cut off" | "return"} host${number}`;

/** Five managers. Each silence is a name or "KIND:NAME", and lasts an hour. */
async function run([silenced, ...steps]: [string[], ...Step[]]) {
  const memory = createMemoryStore();
  const { store, clock } = memory;
  const list = silenced.map((text) => {
    const [name = "", kind = ""] = text.split(":").reverse();
    return { kind, name, untilMs: clock.now() + 3_600_000 };
  });
  const webhook = { url: "http://hook", after: { seconds: 60 } };
  memory.seed("cluster", aCluster({ webhook, silences: { list } }));
  for (const n of [1, 2, 3, 4, 5])
    memory.seed("node", aHost(n, {}, { managerStatus: { reachability: "REACHABLE" } }));
  const sent: string[] = [];
  let isLeader = true;
  const notifier = new Notifier({
    ...memory,
    nodeId: "node5",
    log: silentLogger,
    isLeader: () => isLeader,
    hasLeader: () => isLeader,
    readBarrier: async () => {},
    beat: async () => "",
    async post(_, message) {
      sent.push(
        paragraphsOf(message)
          .map(({ text }) => text)
          .join("\n"),
      );
      return "";
    },
  });
  const change = (step: string) =>
    store.update((tx) => {
      const node = must(tx.get("node", `node${step.at(-1)}`), step);
      const reachability = step.startsWith("return") ? "REACHABLE" : "UNREACHABLE";
      tx.update("node", {
        ...node,
        spec: { ...must(node.spec, step), availability: /drain/.test(step) ? "DRAIN" : "ACTIVE" },
        status: { state: /lose/.test(step) ? "DOWN" : "READY_NODE", message: "", addr: "" },
        managerStatus: { ...must(node.managerStatus, step), reachability },
      });
    });
  notifier.start();
  for (const step of steps) {
    if (typeof step === "number") await clock.run(1_000 * step);
    else if (step === "no leader") isLeader = false;
    else await change(step);
  }
  await notifier.stop();
  const problems = await listProblems(store.view(), clock);
  return { sent, quorum: problems.find(({ kind }) => kind === "quorum") };
}

const silent = having({ sent: [] });
const atRisk = having({ sent: [/^PROBLEM: the quorum is at risk/] });

asyncTable("a manager's absence", run, {
  "alerts without a silence": [[[], "drain and lose host1", 90], atRisk],
  "is silent if it is silenced, but still listed": [
    [["host1"], "drain and lose host1", 600],
    having({ sent: [], quorum: { text: /4 of 5/ } }),
  ],
  "is silent without a drain": [[["host1"], "lose host1", 600, "return host1", 600], silent],
  "is silent while it is only unreachable": [[["host1"], "cut off host1", 600], silent],
  "is silent if both are silenced": [[["host1", "host2"], "lose host1", "lose host2", 600], silent],
  "is silent if the kind is silenced": [[["quorum:"], "drain and lose host1", 600], silent],
  "is not covered by another kind": [[["disk-use:host1"], "drain and lose host1", 90], atRisk],
  "is not covered by another name": [[["host2"], "drain and lose host1", 90], atRisk],
  "alerts when the silence ends": [[["host1"], "drain and lose host1", 3_610], atRisk],
  "is silent if a second one restarts": [
    [["host1"], "lose host1", 600, "cut off host2", 20, "return host2", 600],
    silent,
  ],
  "alerts if a second one fails, and blames that one": [
    [["host1"], "lose host1", 600, "lose host2", 90],
    having({ sent: [/^PROBLEM: node host2 is down.*\n↳ the quorum is at risk: 3 of 5/] }),
  ],
  "alerts if a second one is drained and missing": [
    [["host1"], "lose host1", 600, "drain and lose host2", 90],
    atRisk,
  ],
  "never hides the loss of the quorum": [
    [["host1", "host2", "host3", "quorum:"], "lose host1", "lose host2", 600, "no leader", 90],
    having({ sent: [/^PROBLEM: .*the swarm has no leader/] }),
  ],
});
