import assert from "node:assert/strict";
import { showLogs } from "../../../../src/cli/service/logs.ts";
import { ApiClient } from "../../../../src/client/connection/client.ts";
import { aSession } from "../../../support/fakes/session.ts";

/** The warnings that `service logs` gives before it reads the logs of tasks on these nodes. Only "east" exists. */
async function warningsFor(...nodeIds: string[]): Promise<string[]> {
  const client = new ApiClient("unix:///unused");
  const warnings: string[] = [];
  Object.assign(client.services, {
    inspect: async () => ({ ID: "web", Spec: { TaskTemplate: {} } }),
    list: async () => [],
    logs: () => Promise.reject(new Error("the logs are read")),
  });
  Object.assign(client.tasks, { list: async () => nodeIds.map((NodeID) => ({ NodeID })) });
  Object.assign(client.nodes, { list: async () => [{ ID: "east", Description: {} }] });
  const session = aSession({ client, warn: (text) => warnings.push(text) });
  const options = { resolve: true, taskIds: true, trunc: true, tail: "all" };
  await assert.rejects(showLogs(session, "web", options), /the logs are read/);
  return warnings;
}

describe("the logs of a service", () => {
  it("come with a warning if a task ran on a node that was removed", async () =>
    assert.deepEqual(await warningsFor("east", "west"), [
      "some tasks of web ran on a node that was removed, and their logs went with it",
    ]));

  it("come without one if each task is on an existing node, or on none yet", async () =>
    assert.deepEqual(await warningsFor("east", ""), []));
});
