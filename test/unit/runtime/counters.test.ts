import assert from "node:assert/strict";
import { counterReader, readOomKills } from "../../../src/runtime/cgroups/counters.ts";

const files: Readonly<Record<string, string>> = {
  "/sys/fs/cgroup/cpuacct/v1/cpuacct.usage": "7000\n",
  "/sys/fs/cgroup/memory/v1/memory.usage_in_bytes": "900\n",
  "/sys/fs/cgroup/memory/v1/memory.stat":
    "inactive_file 1\ntotal_inactive_file 100\ntotal_active_file 2\n",
  "/sys/fs/cgroup/memory/v1/memory.oom_control": "oom_kill_disable 0\nunder_oom 0\noom_kill 2\n",
  "/sys/fs/cgroup/v2/memory.events": "low 0\nhigh 0\nmax 9\noom 3\noom_kill 2\noom_group_kill 0\n",
  "/sys/fs/cgroup/v2/cpu.stat": "usage_usec 7\nuser_usec 5\nsystem_usec 2\n",
  "/sys/fs/cgroup/v2/memory.current": "900\n",
  "/sys/fs/cgroup/v2/memory.stat": "inactive_anon 1\ninactive_file 100\nactive_file 2\n",
  "/proc/9/net/dev": [
    "    lo: 500 1 0 0 0 0 0 0 500 1 0 0 0 0 0 0",
    "  eth0:  10 1 0 0 0 0 0 0  20 1 0 0 0 0 0 0",
    "  eth1:   1 1 0 0 0 0 0 0   2 1 0 0 0 0 0 0",
  ].join("\n"),
  "/proc/9/net/snmp": [
    "Tcp: RtoAlgorithm RtoMin RtoMax MaxConn ActiveOpens PassiveOpens AttemptFails",
    "Tcp: 1 200 120000 -1 41 42 43",
  ].join("\n"),
};

describe("the counters of a container", () => {
  const read = (path: string): string => files[path] ?? "";

  for (const version of ["v1", "v2"] as const) {
    it(`are read from cgroup ${version}, until the cgroup is gone`, () => {
      const want = {
        cpuNanos: 7_000,
        memoryBytes: 798,
        receivedBytes: 11,
        sentBytes: 22,
        connections: 42,
      };
      assert.deepEqual(counterReader(version, `/${version}`, 9, read)(), want);
      assert.equal(counterReader(version, "/gone", 9, read)(), undefined);
    });

    it(`include the throttling in cgroup ${version}`, () => {
      const file = `/sys/fs/cgroup/${version === "v1" ? "cpu/v1" : "v2"}/cpu.stat`;
      const limited = (path: string) =>
        read(path) + (path === file ? "nr_periods 50\nnr_throttled 20\n" : "");
      assert.deepEqual(counterReader(version, `/${version}`, 9, limited)()?.periods, {
        all: 50,
        throttled: 20,
      });
    });

    it(`include the kills of the OOM killer in cgroup ${version}`, () => {
      assert.equal(readOomKills(version, `/${version}`, read), 2);
      assert.equal(readOomKills(version, "/gone", read), 0);
    });
  }

  it("have no network values in the host's network", () => {
    const counters = counterReader("v2", "/v2", 0, read)();
    assert.deepEqual(
      [counters?.cpuNanos, counters?.sentBytes, counters?.connections],
      [7_000, Number.NaN, Number.NaN],
    );
  });
});
