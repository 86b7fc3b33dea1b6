import { collectorLabel } from "../../../../../../src/api/syntax/log-collector.ts";
import { must } from "../../../../../../src/base/assert.ts";
import type { Node } from "../../../../../../src/gen/skep/Node.ts";
import type { RepositoryStatusInput } from "../../../../../../src/gen/skep/RepositoryStatus.ts";
import type { SetWebhookRequest } from "../../../../../../src/gen/skep/SetWebhookRequest.ts";
import type { VolumeInput } from "../../../../../../src/gen/skep/Volume.ts";
import type { Webhook } from "../../../../../../src/gen/skep/Webhook.ts";
import { toDuration } from "../../../../../../src/model/time.ts";
import { nextJob } from "../../../../../../src/platform/backups/manager/repository/schedule.ts";
import { repositoryWarnings } from "../../../../../../src/platform/backups/manager/repository-warnings.ts";
import { nextWebhook } from "../../../../../../src/platform/problems/manager/alerts/webhook-setting.ts";
import { collectorProblems } from "../../../../../../src/platform/problems/manager/detection/collector-problems.ts";
import { clockProblems } from "../../../../../../src/platform/problems/manager/detection/node-problems.ts";
import { aCluster } from "../../../../../support/fakes/builders.ts";
import { aHost, aVolume, down, stateWith } from "../../../../../support/fakes/states.ts";
import { having, type Parts, partOf, refused, table } from "../../../../../support/tables.ts";

const collecting = [
  aCluster({ spec: { annotations: { labels: { [collectorLabel]: "tcp://logs.test" } } } }),
];
const fault = { logCollectorFault: "refused" };

table(
  "the problems of the log collector",
  (node: Node[]) =>
    collectorProblems(stateWith({ cluster: collecting, node }))
      .map(({ text }) => text)
      .join(),
  {
    "are none for sound, lost and new nodes": [
      [aHost(1), aHost(2, fault, down), aHost(3, {}, { description: null })],
      "",
    ],
    "name a node that waits": [[aHost(1, fault)], /^the logs of node host1 wait .*: refused$/],
    "count many": [
      [1, 2, 3, 4, 5, 6].map((n) => aHost(n, fault)),
      /of nodes host1, .*host5 and 1 more wait/,
    ],
  },
);

table(
  "a wrong clock",
  (clock: { nodeId: string; aheadMs: number }) =>
    clockProblems(
      stateWith({
        cluster: [aCluster({ agreedTime: { wrongClocks: [clock] } })],
        node: [aHost(1)],
      }),
    ),
  {
    "is ahead": [{ nodeId: "node1", aheadMs: 9_000 }, having([{ text: /ahead of/ }])],
    "is behind": [{ nodeId: "node1", aheadMs: -9_000 }, having([{ text: /behind/ }])],
    "goes with its node": [{ nodeId: "gone", aheadMs: 9_000 }, []],
  },
);

const [url, heartbeatUrl] = ["https://chat.test/a", "https://beat.test/"];

table(
  "a webhook",
  ([request, present]: [Parts<SetWebhookRequest>, Parts<Webhook>?]) =>
    nextWebhook(present && partOf<Webhook>(present), partOf({ url: "", kind: "", ...request })),
  {
    "may be only a heartbeat": [[{ heartbeatUrl }], having({ url: "", kind: "" })],
    "may lose that": [
      [{ heartbeatUrl: "" }, { url: "", heartbeatUrl }],
      having({ heartbeatUrl: undefined }),
    ],
    "has no kind without a URL": [[{ heartbeatUrl, kind: "slack" }], refused(/give its URL/)],
    "keeps the error of its heartbeat": [
      [{}, { url, kind: "slack", heartbeatUrl, heartbeatError: "x" }],
      having({ heartbeatError: "x" }),
    ],
    "has a known kind": [[{ url, kind: "fax" }], refused(/its kind must be/)],
    "keeps its kind on the same host": [
      [{ url: `${url}b` }, { url, kind: "teams" }],
      having({ kind: "teams" }),
    ],
    "loses it on another": [
      [{ url: heartbeatUrl }, { url, kind: "teams" }],
      having({ kind: "slack" }),
    ],
    "knows Discord by its path": [
      [{ url: "https://chat.test/api/webhooks/1/x" }],
      having({ kind: "discord" }),
    ],
    "waits at least a second": [[{ url, after: toDuration(999) }], refused(/1s to 24h/)],
    "waits at most a day": [[{ url, after: toDuration(86_400_001) }], refused(/1s to 24h/)],
    "has a short name": [[{ url, name: "x".repeat(61) }], refused(/one line/)],
    "has a name of one line": [[{ url, name: "a\nb" }], refused(/one line/)],
  },
);

table(
  "the warnings of a repository",
  ([status, volume]: [RepositoryStatusInput, VolumeInput?]) =>
    repositoryWarnings(
      stateWith({ cluster: [aCluster({ repository: { status } })], volume: [aVolume(volume)] }),
    ).join(),
  {
    "name damage": [[{ damage: {} }], /is damaged/],
    "name a failed prune": [[{ pruneError: "x" }], /could not be removed/],
    "lack a schedule that works": [[{}, { labels: { "skep.backup": "@daily" } }], ""],
    "lack a failed backup by hand": [[{}, { backups: { error: "x" } }], ""],
  },
);

table(
  "a prune that is due",
  (given: RepositoryStatusInput) =>
    nextJob(
      must(
        aCluster({
          repository: {
            spec: { location: "/b", clusterInterval: { seconds: 600 } },
            status: { backupAt: { seconds: 1e6 }, ...given },
          },
        }).repository,
        "the repository",
      ),
      partOf({}),
      1e9,
    ),
  {
    runs: [{}, "prune"],
    "spares a damaged repository": [{ damage: {} }, undefined],
  },
);
