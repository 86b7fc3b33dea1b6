import assert from "node:assert/strict";
import type { JournalJson } from "../../../src/api/wire/history.ts";
import { must } from "../../../src/base/assert.ts";
import { docker, getJson, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { until } from "../../support/until.ts";

const image = { tag: "journal:1", env: ["PATH=/bin"] };

describe("the journal of three managers", function () {
  this.timeout(300_000);
  let cluster: TestCluster;

  before(async () => {
    cluster = await TestCluster.create({ managers: 3, images: [image] });
  });
  after(() => cluster?.destroy());

  async function create(Name: string, script: string, Mode: object): Promise<void> {
    const TaskTemplate = {
      ContainerSpec: { Image: image.tag, Command: ["/bin/sh", "-c", script], StopSignal: "KILL" },
      Networks: [{ Target: "host" }],
      RestartPolicy: { Condition: "none" },
    };
    const made = await cluster.first.api("POST", "/services/create", { Name, TaskTemplate, Mode });
    assert.equal(made.status, 201, JSON.stringify(made.body));
  }

  async function untilOnce(daemon: TestDaemon, patterns: readonly RegExp[]): Promise<string[]> {
    let lines: string[] = [];
    const counts = () =>
      patterns.map((pattern) => lines.filter((line) => pattern.test(line)).length);
    const hasAll = async () => {
      const { Entries } = await getJson<JournalJson>(daemon, "/swarm/journal");
      lines = Entries.map(({ User, Text }) => `${User}: ${Text}`);
      return !counts().includes(0);
    };
    // The assertion shows what is missing.
    await until("the entries", 90_000, hasAll, 500).catch(() => {});
    assert.deepEqual(
      counts(),
      patterns.map(() => 1),
      lines.join("\n"),
    );
    return lines;
  }

  it("has everything once, with its user, after the leader was killed and has returned", async () => {
    const leader = await cluster.leader();
    const follower = cluster.otherManager(leader);
    await create("good", "true", { ReplicatedJob: {} });
    await create("bad", "echo private; exit 3", { ReplicatedJob: {} });
    await create("web", "sleep 999", { Global: {} });
    await cluster.converged("web", 3);
    const [container] = await cluster.containersOf("web", [follower]);
    await docker(follower, "exec", must(container, "a container").id, "echo", "private");
    await docker(follower, "service", "update", "-d", "--label-add", "team=private", "web");
    const wanted = [
      /^: Job good completed in \S+$/,
      /^: Job bad failed after .*3\)?$/,
      /^: Task bad\.0 failed on /,
      /^: A problem began: .*\bbad\b/,
      /^uid=0 on \S+: A command was run in task web\.\S+: program echo$/,
      /^uid=0 on \S+: Service web was changed by hand: deploy\.labels\.team$/,
    ];
    await untilOnce(follower, wanted);
    await skep(leader, "service", "rm", "bad");
    wanted.push(/Service bad was removed/, /^root@\S+ \(uid=0\): Service bad was removed$/);
    await untilOnce(follower, wanted);
    await leader.stop("SIGKILL");
    wanted.push(/^: A problem was over after .*\bbad\b/);
    await untilOnce(follower, wanted);
    await leader.start();
    const text = (await untilOnce(leader, wanted)).join("\n");
    assert.match(text, /Service bad was removed.*became the leader/s);
    assert.doesNotMatch(text, /private/);
    const range = ["--since", "720h", "--until", "0s", "--filter", "service=bad"];
    const actions = await docker(leader, "events", ...range, "--format", "{{.Action}}");
    assert.deepEqual(actions.match(/create|fail|remove/g), ["create", "fail", "remove"]);
  });
});
