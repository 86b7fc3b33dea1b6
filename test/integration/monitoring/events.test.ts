import assert from "node:assert/strict";
import type { EventJson } from "../../../src/api/wire/event.ts";
import { docker, nodeIdOf, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { webImage } from "../../support/images/web-image.ts";
import { until } from "../../support/until.ts";

describe("past events", function () {
  this.timeout(60_000);
  let cluster: TestCluster;
  let sinceSeconds = 0;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 1, images: [webImage("1")] });
    const { first } = cluster;
    sinceSeconds = Math.floor(Date.now() / 1000) - 1;
    await skep(first, ..."network create -d overlay past".split(" "));
    const create = "service create -d --name web --no-healthcheck --replicas 1 skep-web:1";
    await skep(first, ...create.split(" "));
    await cluster.converged("web", 1);
    await skep(first, ..."service update -d --replicas 2 web".split(" "));
    await cluster.converged("web", 2);
    const [worker] = cluster.workers;
    assert(worker !== undefined);
    await skep(first, "node", "update", "--availability", "pause", await nodeIdOf(worker));
    await skep(first, "service", "rm", "web");
  });

  after(() => cluster?.destroy());

  for (const [name, run] of [
    ["docker", docker],
    ["skep", skep],
  ] as const) {
    const events = async (...filters: string[]): Promise<EventJson[]> => {
      // A whole number of seconds would leave out the events of the current second.
      const range = ["--since", String(sinceSeconds), "--until", (Date.now() / 1000).toFixed(3)];
      const flags = filters.flatMap((filter) => ["--filter", filter]);
      const text = await run(cluster.first, "events", ...range, ...flags, "--format", "{{json .}}");
      return text
        .split("\n")
        .filter((line) => line !== "")
        .map((line) => JSON.parse(line) as EventJson);
    };

    describe(`by ${name}`, () => {
      const cases: { filters: string[]; want: [string, string, Record<string, string>][] }[] = [
        {
          filters: ["type=network", "scope=swarm"],
          want: [["network", "create", { name: "past" }]],
        },
        {
          filters: ["type=service", "event=create", "event=remove"],
          want: [
            ["service", "create", { name: "web" }],
            ["service", "remove", { name: "web" }],
          ],
        },
        {
          filters: ["service=web", "event=update"],
          want: [["service", "update", { name: "web", "replicas.old": "1", "replicas.new": "2" }]],
        },
        {
          filters: ["type=node", "event=update"],
          want: [["node", "update", { "availability.old": "active", "availability.new": "pause" }]],
        },
      ];
      for (const { filters, want } of cases) {
        it(`returns those that match ${filters.join(", ")}`, async () => {
          const told = await until("the events", 10_000, async () => {
            const all = await events(...filters);
            return all.length >= want.length ? all : undefined;
          });
          for (const [type, action, attributes] of want) {
            const found = told.some(
              ({ Type, Action, scope, Actor }) =>
                Type === type &&
                Action === action &&
                scope === "swarm" &&
                Object.entries(attributes).every(([key, value]) => Actor.Attributes[key] === value),
            );
            assert(
              found,
              `no ${type} ${action} ${JSON.stringify(attributes)} in ${JSON.stringify(told)}`,
            );
          }
        });
      }

      it("returns them in the order of time, with those of containers, and none from before the given time", async () => {
        const told = await events();
        const times = told.map(({ timeNano }) => timeNano);
        assert.deepEqual(
          times,
          [...times].sort((a, b) => a - b),
        );
        assert(told.every(({ time }) => time >= sinceSeconds));
        assert.deepEqual(new Set(told.map(({ scope }) => scope)), new Set(["swarm", "local"]));
      });
    });
  }

  it("tell once of a container that has failed, also after a restart", async () => {
    const { first } = cluster;
    const run = "run --rm --name bad --network none --entrypoint sh skep-web:1 -c";
    await first.docker(...run.split(" "), "exit 3");
    await docker(first, "network", "rm", "past");
    const ask = "events --since 1h --until 0s -f container=bad -f event=die --format";
    const codes = () => skep(first, ...ask.split(" "), "{{.Actor.Attributes.exitCode}}");
    assert.equal(await codes(), "3\n");
    await first.stop("SIGKILL");
    await first.start();
    assert.equal(await codes(), "3\n");
  }).timeout(180_000);
});
