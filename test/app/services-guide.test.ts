import assert from "node:assert/strict";
import type { TestCluster } from "../support/cluster/test-cluster.ts";
import type { Reader } from "../support/manual/reader.ts";
import { readerOnThreeHosts } from "../support/manual/three-hosts.ts";

describe("docs/guides/services.md, typed as it stands", function () {
  this.timeout(600_000);
  let cluster: TestCluster;
  let reader: Reader;

  before(async () => {
    ({ cluster, reader } = await readerOnThreeHosts("docs/guides/services.md"));
  });

  after(() => cluster?.destroy());

  for (const heading of [
    "Create a swarm",
    "Run and scale a service",
    "Rolling updates",
    "Roll back",
    "Placement",
    "Drain a node",
  ]) {
    it(`prints what "${heading}" shows`, () => reader.follow(heading));
  }

  it("has no other commands", () => assert.deepEqual(reader.unread, []));
});
