import assert from "node:assert/strict";
import { nodeInfoOf } from "../../../src/scheduler/node-info.ts";
import { schedule } from "../../../src/scheduler/schedule.ts";
import { aNode, aTask, aTaskSpec } from "../../support/fakes/builders.ts";

const digest = `sha256:${"a".repeat(64)}`;

/** A node with the words "image", "busy" and "full" has the image, another task, and no space on its disk. */
function nodeWith(words: string, index: number) {
  const id = String(index);
  const description = {
    images: { images: words.includes("image") ? [{ id: digest }] : [] },
    pressure: { shortages: words.includes("full") ? [{ resource: "disk", isUsedUp: true }] : [] },
  };
  const other = aTask({ nodeId: id, serviceId: "other", status: { state: "RUNNING" } });
  return nodeInfoOf(aNode({ id, description }), words.includes("busy") ? [other] : []);
}

describe("the scheduler, for a single task", () => {
  for (const [name, nodes, image, want] of [
    ["prefers a node that has the image", ["", "", "image"], `web:1@${digest}`, "2"],
    ["does not if that has more tasks", ["", "image busy"], `web:1@${digest}`, "0"],
    ["does not if that is under pressure", ["", "image full"], `web:1@${digest}`, "0"],
    ["does not for a tag", ["", "image"], "web:1", "0"],
  ] as const) {
    it(name, () => {
      const spec = aTaskSpec({ container: { image } });
      const tasks = [aTask({ nodeId: "", status: { state: "PENDING" }, spec })];
      const { assignments } = schedule({ tasks, nodes: nodes.map(nodeWith), nowMs: 0 });
      assert.equal(assignments[0]?.nodeId, want);
    });
  }
});
