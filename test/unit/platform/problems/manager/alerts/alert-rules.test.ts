import type { Problem } from "../../../../../../src/gen/skep/Problem.ts";
import type { SetSilenceRequest } from "../../../../../../src/gen/skep/SetSilenceRequest.ts";
import type { Webhook } from "../../../../../../src/gen/skep/Webhook.ts";
import { toDuration } from "../../../../../../src/model/time.ts";
import {
  inheritedObservations,
  type Message,
  observe,
  planMessage,
} from "../../../../../../src/platform/problems/manager/alerts/plan-message.ts";
import { requestFor } from "../../../../../../src/platform/problems/manager/alerts/webhook-request.ts";
import { withoutSecret } from "../../../../../../src/platform/problems/manager/alerts/webhook-setting.ts";
import { nextSilences } from "../../../../../../src/platform/problems/manager/detection/silences.ts";
import { having, partOf, refused, table } from "../../../../../support/tables.ts";

const problem = (id: string, severity = "warning") => partOf<Problem>({ id, text: id, severity });
const lasting = (seconds: number) => ({ duration: toDuration(seconds * 1_000) });
const silences = (length: number) =>
  Array.from({ length }, (_, at) => ({ kind: "", name: `s${at}`, untilMs: 9 }));

table(
  "a new silence",
  ([request, count = 0]: [Partial<SetSilenceRequest>, number?]) =>
    nextSilences(silences(count), { kind: "", name: "web", ...lasting(1), ...request }, 0),
  {
    "leaves those of other names": [
      [{}, 1],
      having([{ name: "s0" }, { name: "web", untilMs: 1_000 }]),
    ],
    "replaces that of its name": [[{ name: "s0" }, 1], having([{ untilMs: 1_000 }])],
    "needs a name or a kind": [[{ name: "" }], refused(/give a name/)],
    "may be for a whole kind": [[{ name: "", kind: "job" }], having([{ kind: "job" }])],
    "leaves that of another kind": [[{ name: "s0", kind: "job" }, 1], having({ length: 2 })],
    "without a duration ends that of its name": [[{ name: "s0", duration: null }, 1], []],
    "cannot end an unknown one": [[{ duration: null }, 1], refused(/no such silence/)],
    "needs a known kind": [[{ kind: "noise" }], refused(/must be one of/)],
    "has one name": [[{ name: "a b" }], refused(/the name of one node/)],
    "lasts at least a second": [[lasting(0.5)], refused(/from 1s to 720h/)],
    "lasts at most 720 hours": [[lasting(721 * 3_600)], refused(/from 1s to 720h/)],
    "is refused beyond a hundred": [[{}, 100], refused(/has 100 already/)],
  },
);

table(
  "the body of an alert",
  ([kind, message]: [string, Partial<Message>]) =>
    requestFor(
      { url: "https://chat.test/topic", kind, name: "" },
      { begun: [], over: [], ...message },
    ).body,
  {
    "marks a critical problem": [
      ["discord", { begun: [problem("a", "critical")] }],
      having({ content: "Skep: 1 problem\nPROBLEM: a (critical)" }),
    ],
    "is not urgent if problems only end": [
      ["ntfy", { over: [problem("a"), problem("b")] }],
      having({ title: "Skep: 2 problems are over", message: "OVER: a\nOVER: b", priority: 3 }),
    ],
    "repeats a note as its text": [
      ["ntfy", { note: "a test" }],
      having({ message: "Skep: a test" }),
    ],
  },
);

table(
  "the URL of a webhook that administrators see",
  (url: string) => withoutSecret(partOf<Webhook>({ url })).url,
  {
    "lacks its path": ["https://chat.test/key", "https://chat.test"],
    "may be empty": ["", ""],
  },
);

table(
  "what a new leader knows of a problem",
  (goneMs: number) =>
    inheritedObservations([{ id: "a", sinceMs: 100, goneMs }], 400, 1_000).get("a"),
  {
    "that lasts": [0, having({ presentMs: 300, seenAtMs: 1_000, isPresent: true })],
    "that is gone": [300, having({ presentMs: 200, seenAtMs: 900, isPresent: false })],
  },
);

const seen = (presentMs: number) => ({ presentMs, seenAtMs: 0, isPresent: true, flaps: 0 });

table(
  "an alert that is due while another problem is young",
  (presentMs: number) =>
    planMessage(
      new Map([
        ["a", seen(presentMs)],
        ["b", seen(1)],
      ]),
      { problems: [problem("a"), problem("b")], told: [], afterMs: 60, nowMs: 0 },
    ).begun,
  {
    "waits for that": [119, []],
    "waits at most as long again": [120, [problem("a")]],
  },
);

table(
  "a problem that was over",
  (nowMs: number) =>
    observe(new Map([["a", { ...seen(0), isPresent: false, flaps: 1 }]]), {
      problems: [],
      told: [],
      afterMs: 1_000,
      nowMs,
    }).has("a"),
  {
    "is remembered for an hour": [3_600_000, true],
    "is forgotten later": [3_700_000, false],
  },
);
