import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { silentLogger } from "../../../src/base/log.ts";
import { engineVersion } from "../../../src/base/version.ts";
import { OutdatedManagers } from "../../../src/daemon/cluster/outdated-managers.ts";
import type { Node } from "../../../src/gen/skep/Node.ts";
import type { ReleaseVerdict } from "../../../src/rpc/release-probe.ts";
import { partOf } from "../../support/tables.ts";

const address = "192.0.2.2:2377";
const recordedAs = (version: string) =>
  partOf<Node>({ id: "m2", description: { engine: { engineVersion: version } } });
const [current, outdated] = [recordedAs(engineVersion), recordedAs("28.2.2+skep.0.7.0")];

describe("outdated managers", () => {
  const { signal } = new AbortController();
  let [nowMs, probes] = [0, 0];
  let verdict: ReleaseVerdict;
  let managers: OutdatedManagers;

  beforeEach(() => {
    [nowMs, probes] = [0, 0];
    managers = new OutdatedManagers({
      async probe() {
        probes += 1;
        return verdict;
      },
      stopping: signal,
      clock: { monotonic: () => nowMs },
      log: silentLogger,
    });
  });

  async function admitsAfterProbe(node: Node): Promise<boolean> {
    nowMs += 1_000;
    managers.admitsMember(node, address);
    await setImmediate();
    return managers.admitsMember(node, address);
  }

  it("get no session until they are upgraded, and are then not probed again", async () => {
    verdict = "outdated";
    await assert.rejects(managers.checkLeader(address, signal), /manager at 192\.0\.2\.2:2377 has/);
    assert.equal(managers.warnings().length, 1);
    verdict = "supported";
    await managers.checkLeader(address, signal);
    await managers.checkLeader(address, signal);
    assert.deepEqual([probes, managers.warnings()], [2, []]);
  });

  it("are probed again if they did not answer", async () => {
    verdict = "unknown";
    await managers.checkLeader(address, signal);
    verdict = "outdated";
    await assert.rejects(managers.checkLeader(address, signal));
  });

  it("are no longer reported once they have gone", async () => {
    verdict = "outdated";
    await admitsAfterProbe(outdated);
    assert.equal(managers.warnings().length, 1);
    nowMs += 60_000;
    assert.deepEqual(managers.warnings(), []);
  });

  it("do not include members that are unknown or recorded as supported", () => {
    const admitted = [undefined, current].map((node) => managers.admitsMember(node, address));
    assert.deepEqual([admitted, probes], [[true, true], 0]);
  });

  it("return to Raft only on proof of an upgrade, with one probe at a time", async () => {
    const admitted: boolean[] = [];
    for (verdict of ["unknown", "outdated", "supported"] as const)
      admitted.push(await admitsAfterProbe(outdated));
    assert.deepEqual([admitted, probes], [[false, false, true], 3]);
  });

  it("leave Raft again after a downgrade", async () => {
    verdict = "supported";
    assert.equal(await admitsAfterProbe(outdated), true);
    assert.equal(await admitsAfterProbe(current), true);
    verdict = "outdated";
    assert.equal(await admitsAfterProbe(outdated), false);
  });
});
