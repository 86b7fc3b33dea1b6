import assert from "node:assert/strict";
import { silentLogger } from "../../../src/base/log.ts";
import type { EndpointAssignment } from "../../../src/gen/skep/EndpointAssignment.ts";
import type { NetworkAssignment } from "../../../src/gen/skep/NetworkAssignment.ts";
import { emptyAssignmentSet } from "../../../src/worker/agent/assignment-set.ts";
import { Announcer } from "../../../src/worker/paths/announcer.ts";
import { planAnnouncements } from "../../../src/worker/paths/plan-announcements.ts";
import { FakeClock } from "../../support/fakes/fake-clock.ts";

type Endpoint = Partial<EndpointAssignment>;

const web = { taskId: "web", nodeId: "a", address: "10.0.0.2/24", dataPathAddress: "192.0.2.1" };
const db = { taskId: "db", nodeId: "b", address: "10.0.0.3/24", serving: true };
const [nodeMac, taskMac] = ["02:43:c0:00:02:01", "02:42:0a:00:00:02"];

function setOf(endpoints: readonly Endpoint[], network: Partial<NetworkAssignment> = {}) {
  return {
    ...emptyAssignmentSet,
    network: new Map([["n", { id: "n", ...network } as NetworkAssignment]]),
    endpoint: new Map(
      endpoints.map((endpoint, at) => [
        `${at}`,
        { networkId: "n", ...endpoint } as EndpointAssignment,
      ]),
    ),
  };
}

describe("the tasks to which a node announces its own", () => {
  const pairsIn = (set: ReturnType<typeof setOf>) => [
    ...(planAnnouncements(set, "a", new Set(["a", "b"]))
      .get("n")
      ?.pairs.keys() ?? []),
  ];
  const rows: [string, Endpoint, Partial<NetworkAssignment>, boolean][] = [
    ["serves on an absent node", {}, {}, true],
    ["serves if it is reached", { serving: false, servesIfReachable: true }, {}, true],
    ["was replaced", { serving: false }, {}, false],
    ["is on a node that is in touch", { nodeId: "c" }, {}, false],
    ["is on the same node", { nodeId: "a" }, {}, false],
    ["is on another network", { networkId: "m" }, {}, false],
    ["is on the ingress network", {}, { ingress: true }, false],
  ];
  for (const [name, given, network, want] of rows) {
    it(`${want ? "include" : "leave out"} one that ${name}`, () => {
      assert.deepEqual(pairsIn(setOf([web, { ...db, ...given }], network)), want ? ["web/db"] : []);
    });
  }

  it("are limited, in favour of the newest of its own", () => {
    const many = Array.from({ length: 1_200 }, (_, at) => ({ ...web, taskId: `web${at}` }));
    const pairs = pairsIn(setOf([db, ...many]));
    assert.deepEqual([pairs.length, pairs[0]], [1_000, "web1199/db"]);
  });
});

describe("the announcements of a node", () => {
  function setUp() {
    const clock = new FakeClock();
    const world = { set: setOf([web, db]), hasRules: true, openLinks: 0 };
    const macs: string[] = [];
    const announcer = new Announcer({
      nodeId: "a",
      assigned: () => world.set,
      open() {
        world.openLinks += 1;
        return {
          deliver: async () => assert.ok(world.hasRules),
          announce: (_source, _target, mac) => void macs.push(mac),
          close() {
            world.openLinks -= 1;
          },
        };
      },
      clock,
      log: silentLogger,
    });
    announcer.setAbsent(["b"]);
    async function sentIn(ms: number): Promise<string[]> {
      await clock.run(ms);
      return [...new Set(macs.splice(0))];
    }
    return { announcer, world, sentIn };
  }

  it("last until the other node has been back for a while, and end with the true address", async () => {
    const { announcer, world, sentIn } = setUp();
    await sentIn(60_000);
    announcer.setAbsent([]);
    assert.deepEqual(await sentIn(10_000), [nodeMac]);
    assert.equal((await sentIn(10_000)).at(-1), taskMac);
    assert.deepEqual([await sentIn(10_000), world.openLinks], [[], 0]);
  });

  it("are taken back when the task ends", async () => {
    const { world, sentIn } = setUp();
    await sentIn(1_000);
    world.set = setOf([db]);
    assert.deepEqual(await sentIn(1_000), [taskMac]);
  });

  it("wait until the kernel can deliver the answers", async () => {
    const { world, sentIn } = setUp();
    world.hasRules = false;
    assert.deepEqual([await sentIn(5_000), world.openLinks], [[], 0]);
    world.hasRules = true;
    assert.deepEqual(await sentIn(1_000), [nodeMac]);
  });

  it("are not taken back by a daemon that stops", async () => {
    const { announcer, world, sentIn } = setUp();
    await sentIn(1_000);
    announcer.stop();
    assert.deepEqual([await sentIn(60_000), world.openLinks], [[], 0]);
  });
});
