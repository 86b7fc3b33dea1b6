import assert from "node:assert/strict";
import { type RebootInfo, rebootReason } from "../../../../../../src/doctor/reboot-reason.ts";
import { NodeRpc } from "../../../../../../src/manager/dispatcher/node-rpc.ts";
import { checkHosts } from "../../../../../../src/platform/problems/manager/risks/check-hosts.ts";
import { aNode } from "../../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../../support/fakes/memory-proposer.ts";

describe("the examination of all hosts", () => {
  it("names the nodes that are silent, and limits what the others say", async () => {
    const { store, seed, clock } = createMemoryStore();
    seed("node", aNode({ id: "a" }), aNode({ id: "b", description: { hostname: "b" } }));
    const orders = new NodeRpc(clock, () => {});
    const request = { orderId: "o", nodeIds: ["a", "b", "removed"] };
    assert.equal(checkHosts(request, store.view(), orders).isComplete, false);
    assert.deepEqual(orders.commandsFor("a"), [{ kind: "host", host: { id: "o" } }]);
    orders.report("a", {
      orderId: "o",
      kind: "host",
      isAtWork: false,
      host: { rebootReason: "x".repeat(5_000), problems: [] },
    });
    await clock.advance(11_000);
    assert.deepEqual(
      checkHosts(request, store.view(), orders).hosts.map(
        ({ findings, unexamined }) => findings?.rebootReason.length ?? unexamined?.remedy,
      ),
      [1_000, 'run "skep system doctor" on b'],
    );
  });
});

describe("whether a host needs a reboot", () => {
  const kernel = (release: string, installedAtMs = 20) => ({
    kernels: [{ release, installedAtMs }],
  });
  const rows: Record<string, [Partial<RebootInfo>, RegExp]> = {
    "the running kernel": [kernel("6.1.0-9-amd64", 5), /^$/],
    "an update under the same name": [kernel("6.1.0-9-amd64"), /was updated/],
    "a newer kernel": [kernel("6.1.0-10-amd64"), /6.1.0-10-amd64 is installed/],
    "that of the next Debian": [kernel("6.12.43+deb13-amd64"), /is installed/],
    "one that the last boot has passed over": [kernel("6.1.0-10-amd64", 5), /^$/],
    "an older one": [kernel("6.1.0-8-amd64"), /^$/],
    "another flavour": [kernel("6.1.0-10-rt-amd64"), /^$/],
    "a package's request": [{ askedBy: ["dbus", "dbus"] }, /update of dbus asks/],
    "a request without a name": [{ askedBy: [] }, /reboot-required/],
  };
  for (const [name, [facts, want]] of Object.entries(rows)) {
    it(`judges ${name}`, () => {
      assert.match(
        rebootReason({
          askedBy: undefined,
          running: "6.1.0-9-amd64",
          bootedAtMs: 10,
          kernels: [],
          ...facts,
        }),
        want,
      );
    });
  }
});
