import assert from "node:assert/strict";
import { parseCollector } from "../../../src/api/syntax/log-collector.ts";
import { must } from "../../../src/base/assert.ts";
import { checkCollectLogs } from "../../../src/model/log-collector.ts";
import { validateClusterSpec } from "../../../src/model/validate/cluster.ts";
import { OutsideCa } from "../../support/certificates/site-certificates.ts";
import { aCluster } from "../../support/fakes/builders.ts";

const clusterWith = (address: string, ca = "") =>
  aCluster({
    spec: {
      annotations: { labels: { "skep.log-collector": address, "skep.log-collector.ca": ca } },
    },
  });
const check = (address: string, ca = "") =>
  validateClusterSpec(must(clusterWith(address, ca).spec, "a spec"));

describe("the setting of the log collector", () => {
  for (const [given, protocol, host, port] of [
    ["udp://logs.test", "udp", "logs.test", 514],
    ["tcp://[fd00::5]:601", "tcp", "fd00::5", 601],
    ["tls://logs.test", "tcp+tls", "logs.test", 6514],
    ["tcp+tls://10.0.0.5:443", "tcp+tls", "10.0.0.5", 443],
  ] as const) {
    it(`may be ${given}`, () => assert.deepEqual(parseCollector(given), { protocol, host, port }));
  }

  it("is checked by the daemon, which takes only certificates as roots", () => {
    const ca = new OutsideCa();
    check("tls://logs.test", `# ours\n${ca.root}`);
    assert.throws(() => check("tcp://logs.test/path"), /give tcp:/);
    for (const wrong of [
      "text",
      ca.root + ca.issue({ names: [] }).key,
      ca.root.repeat(100),
      ca.root.replace("MI", "AA"),
    ])
      assert.throws(() => check("tls://logs.test", wrong), /log-collector-ca/);
  });

  it("takes only true or false from a container", () => {
    assert.throws(() => checkCollectLogs({ "skep.collect-logs": "no" }), /true or false/);
  });
});
