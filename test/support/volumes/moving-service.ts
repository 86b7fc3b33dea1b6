import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { ClusterVolumeJson } from "../../../src/api/wire/cluster-volume.ts";
import type { ContainerSpecJson } from "../../../src/api/wire/service.ts";
import { must } from "../../../src/base/assert.ts";
import { createScriptService } from "../cluster/script-service.ts";
import { getJson, nodeIdOf, type TestCluster } from "../cluster/test-cluster.ts";
import type { TestDaemon } from "../cluster/test-daemon.ts";
import { until } from "../until.ts";

// A row is written to the volume first, and then acknowledged in a file that all hosts share. Two writers, or one that
// starts on an older copy, would acknowledge a number twice. While the file "hold" exists, the task does not end.
const writerOf = (
  written: readonly string[],
) => `trap 'stopping=1' TERM; touch /data/rows; n=$(wc -l < /data/rows)
while [ -z "$stopping" ] || [ -e /shared/hold ]; do
  n=$((n + 1)); for v in ${written.join(" ")}; do echo $n >> /$v/rows; done
  echo $n >> /shared/acknowledged; usleep 100000
done`;

/** The service "db" on the two workers of a cluster. It has the volumes "data" and "extra", and writes numbered rows. */
export class MovingService {
  readonly #cluster: TestCluster;
  readonly #written: readonly string[];
  /** The folder that the task sees as /shared. */
  readonly shared: string;
  /** The manager that is asked. */
  manager: TestDaemon;

  /** `written` are the volumes that get each row, in this order. */
  constructor(cluster: TestCluster, written: readonly string[] = ["data"]) {
    this.#written = written;
    this.#cluster = cluster;
    this.manager = cluster.first;
    this.shared = cluster.first.host.stateDir;
  }

  async create(): Promise<void> {
    const ContainerSpec: ContainerSpecJson = {
      Image: "skep-script:1",
      Command: ["sh", "-c", writerOf(this.#written)],
      StopGracePeriod: 600e9,
      Mounts: [
        { Type: "volume", Source: "data", Target: "/data", VolumeOptions: { Labels: { a: "b" } } },
        { Type: "volume", Source: "extra", Target: "/extra" },
        { Type: "bind", Source: this.shared, Target: "/shared" },
      ],
    };
    const Placement = { Constraints: ["node.role==worker"] };
    await createScriptService(this.#cluster.first, "db", "", {
      TaskTemplate: { ContainerSpec, Placement, ForceUpdate: 0, RestartPolicy: { Delay: 1e8 } },
    });
    await this.settled();
  }

  /** Undefined while there is no leader. */
  volume(name = "data"): Promise<ClusterVolumeJson | undefined> {
    const path = `/swarm/volumes/${name}`;
    return getJson<ClusterVolumeJson[]>(this.manager, path).then(
      ([volume]) => volume,
      () => undefined,
    );
  }

  /** The worker that has the volumes, and the other one. */
  async ends(): Promise<{ source: TestDaemon; target: TestDaemon }> {
    const { NodeID } = await until("the volume", 60_000, () => this.volume());
    const [one, two] = this.#cluster.workers;
    const [a, b] = [must(one, "a worker"), must(two, "a worker")];
    return (await nodeIdOf(a)) === NodeID ? { source: a, target: b } : { source: b, target: a };
  }

  /** Waits until no move is under way and rows are written. Asserts that one valid copy has them all, and returns its node. */
  async settled(): Promise<TestDaemon> {
    const isReady = async (name: string) => (await this.volume(name))?.State === "ready";
    await until(
      "ready volumes",
      120_000,
      async () => (await isReady("data")) && isReady("extra"),
      200,
    );
    await this.#cluster.converged("db", 1, { timeoutMs: 90_000, by: this.manager });
    const { source: home, target: other } = await this.ends();
    await this.writesOn(home);
    await until("no other copy that is active or unfinished", 60_000, () => {
      const copies = join(volumesOf(other), ".copies");
      const isIncoming = (id: string) => existsSync(join(copies, id, "incoming"));
      const isActive = (name: string) => existsSync(dataOf(other, name));
      return !["data", "extra"].some(isActive) && !readdirSync(copies).some(isIncoming);
    });
    return home;
  }

  /** Waits for new rows, and asserts that this node's volumes have all that were acknowledged. */
  async writesOn(home: TestDaemon): Promise<void> {
    const path = join(this.shared, "acknowledged");
    const before = rowsOf(path).length;
    await until("new rows", 60_000, () => rowsOf(path).length > before);
    const acknowledged = rowsOf(path);
    assert.deepEqual(
      acknowledged,
      acknowledged.map((_, index) => index + 1),
    );
    assert.ok(existsSync(dataOf(home, "extra")));
    for (const name of this.#written) {
      const stored = rowsOf(join(dataOf(home, name), "rows"));
      assert.deepEqual(stored.slice(0, acknowledged.length), acknowledged);
    }
  }
}

/** The folder of a node's volumes. */
export function volumesOf({ host }: TestDaemon): string {
  return join(host.stateDir, "d/volumes");
}

/** The data of a volume's active copy. */
export function dataOf(node: TestDaemon, name: string): string {
  return join(volumesOf(node), name, "_data");
}

/** The numbers in a file of rows. */
export function rowsOf(path: string): number[] {
  return existsSync(path) ? readFileSync(path, "utf8").split("\n").slice(0, -1).map(Number) : [];
}
