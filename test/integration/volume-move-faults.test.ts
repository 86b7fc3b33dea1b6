import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { readFileSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { dataOf, MovingService, volumesOf } from "../support/moving-service.ts";
import { scriptImage } from "../support/script-service.ts";
import { nodeIdOf, TestCluster } from "../support/test-cluster.ts";
import type { TestDaemon } from "../support/test-daemon.ts";
import { until } from "../support/until.ts";

type Stage = "copying" | "final";

interface Move {
  readonly source: TestDaemon;
  readonly target: TestDaemon;
  readonly leader: TestDaemon;
  /** Lets the move leave the stage in which it is held. */
  release(): Promise<void>;
}

interface Fault {
  readonly name: string;
  readonly stages: readonly Stage[];
  cause(move: Move): Promise<void>;
  /** The reason that the move must be undone with while the fault lasts. Without it, the move may also go on. */
  readonly undoneFor?: RegExp;
}

const ballast = randomBytes(6e6);
const fillerOf = (node: TestDaemon) => join(volumesOf(node), ".filler");

const faults: readonly Fault[] = [
  ...(["source", "target", "leader"] as const).map(
    (role): Fault => ({
      name: `the ${role} is killed`,
      stages: ["copying", "final"],
      async cause(move) {
        await move[role].stop("SIGKILL");
        await move.release();
        await move[role].start();
      },
    }),
  ),
  {
    name: "the link is cut for a moment",
    stages: ["copying"],
    async cause({ source, target }) {
      await target.host.partition([source.host]);
      await delay(3_000);
      await target.host.heal();
    },
  },
  {
    name: "the link stays cut",
    stages: ["copying", "final"],
    cause: ({ source, target }) => target.host.partition([source.host]),
    undoneFor: /the source cannot be reached|the copy stood still/,
  },
  {
    name: "the target's disk fills up",
    stages: ["copying", "final"],
    async cause({ target }) {
      assert.throws(() => writeFileSync(fillerOf(target), Buffer.alloc(128 * 2 ** 20)), /ENOSPC/);
    },
    undoneFor: /the disk is (nearly )?full/,
  },
];

describe("a move of a volume that meets a fault", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  let db: MovingService;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 2, images: [scriptImage] });
    const giveSmallDisk = async (node: TestDaemon) => {
      await node.stop();
      const options = "size=128m,X-mount.mkdir";
      execFileSync("mount", ["-t", "tmpfs", "-o", options, "small", volumesOf(node)]);
      await node.start();
    };
    await Promise.all(cluster.workers.map(giveSmallDisk));
    db = new MovingService(cluster);
    await db.create();
    writeFileSync(join(dataOf((await db.ends()).source, "data"), "ballast"), ballast);
  });

  afterEach(async () => {
    for (const node of cluster.workers) {
      rmSync(fillerOf(node), { force: true });
      await node.host.heal();
    }
  });

  after(() => cluster?.destroy());

  // A slow link holds a move in the middle of the ballast, and a task that does not end holds it in the final stage.
  async function moveHeldIn(stage: Stage): Promise<Move> {
    const { source, target } = await db.ends();
    const leader = cluster.first;
    const hold = join(db.shared, "hold");
    const tc = (words: string) => source.host.exec(["tc", "qdisc", ...words.split(" ")]);
    if (stage === "final") writeFileSync(hold, "");
    else await tc("replace dev eth0 root tbf rate 4mbit burst 64k latency 100ms");
    const path = `/swarm/volumes/data/move?node=${await nodeIdOf(target)}`;
    // The leader refuses until it has learned that the fault of the case before is over.
    await until("a move", 90_000, async () => (await leader.api("POST", path)).status === 200, 500);
    const freeBefore = freeBytesOf(target);
    await until(`the stage ${stage}`, 90_000, async () => {
      const hasBegun = freeBefore - freeBytesOf(target) > 500_000;
      return (await db.volume())?.Transfer?.Stage === stage && (hasBegun || stage === "final");
    });
    const release = async () => {
      rmSync(hold, { force: true });
      await tc("replace dev eth0 root pfifo");
    };
    return { source, target, leader, release };
  }

  for (const { name, stages, cause, undoneFor } of faults) {
    for (const stage of stages) {
      it(`loses nothing when ${name} in the stage "${stage}"`, async () => {
        const move = await moveHeldIn(stage);
        await cause(move).finally(move.release);
        const home = await db.settled();
        const reason = (await db.volume())?.Failure?.Reason;
        assert.equal(home, reason === undefined ? move.target : move.source);
        assert.match(reason ?? "", undoneFor ?? /^$|went down|is down|cannot be reached/);
        assert.ok(readFileSync(join(dataOf(home, "data"), "ballast")).equals(ballast));
      });
    }
  }
});

function freeBytesOf(node: TestDaemon): number {
  const { bavail, bsize } = statfsSync(volumesOf(node));
  return bavail * bsize;
}
