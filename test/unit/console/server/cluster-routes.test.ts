import assert from "node:assert/strict";
import { must } from "../../../../src/base/assert.ts";
import { ApiClient } from "../../../../src/client/connection/client.ts";
import { requestSession } from "../../../../src/console/server/request-session.ts";
import { errorResponseOf } from "../../../../src/console/server/route.ts";
import { jsonRoutes } from "../../../../src/console/server/routes.ts";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { aNode } from "../../../support/fakes/builders.ts";

describe("the console's routes for nodes, services and volumes", () => {
  let daemon: ControlDaemon;
  let client: ApiClient;
  const skep = async (line: string) => (await daemon.skep(...line.split(" "))).output;

  beforeEach(async () => {
    daemon = await ControlDaemon.start();
    client = new ApiClient(daemon.address);
    const description = { ...aNode().description, hostname: "spare" };
    daemon.memory.seed("node", aNode({ id: "node2", description, status: { state: "DOWN" } }));
    await skep("service create -d --name web --replicas 2 busybox");
  });
  afterEach(() => daemon.stop());

  async function post(path: string, body: object) {
    const { signal } = new AbortController();
    const session = requestSession(client, signal);
    const route = must(jsonRoutes[`/console/${path}`], "the route");
    const error = await route({ client, session, signal, body }).then(
      () => undefined,
      (cause: unknown) => errorResponseOf(cause, session),
    );
    return { error, texts: session.messages().map(({ text }) => text) };
  }

  const specs = async () =>
    [...(await client.nodes.list()), ...(await client.services.list())].map(({ Spec }) => Spec);

  const refusals: [path: string, body: object, want: RegExp][] = [
    ["node/update", { id: "spare", availability: "off" }, /active/],
    ["node/update", { id: "spare", role: 1 }, /"role" of the request must be a string/],
    ["node/update", { id: "spare", labelAdd: "=x" }, /key=value/],
    ["node/update", { id: "spare", labelRm: "zone" }, /a label that the node has/],
    ["node/drain", { id: "spare", stopBlocked: "no" }, /must be true or false/],
    ["service/scale", { id: "web", replicas: -1 }, /must be a whole number/],
    ["service/autoscale", { id: "web", policy: "min=5,max=2,cpu=70" }, /min/],
    ["service/image", { id: "web", image: "../info" }, /is not the name of an image/],
    ["service/rollback", { id: "web", ifRevision: 7 }, /is at revision 1, not 7/],
    ["service/rollback-preview", { id: "web", to: 7 }, /Revision 7 is gone/],
  ];
  for (const [path, body, want] of refusals) {
    it(`refuse ${JSON.stringify(body)} at ${path}, and change nothing`, async () => {
      const before = await specs();
      assert.match((await post(path, body)).error?.message ?? "", want);
      assert.deepEqual(await specs(), before);
    });
  }

  it("only preview a drain until the preview is sent back", async () => {
    const availability = async () => (await client.nodes.inspect("spare")).Spec.Availability;
    await post("node/drain", { id: "spare" });
    assert.equal(await availability(), "active");
    await post("node/drain", { id: "spare", diff: "" });
    assert.equal(await availability(), "drain");
  });

  it("say that a node that is down is no manager yet, as the CLI does", async () => {
    const { texts } = await post("node/update", { id: "node2", role: "manager" });
    assert.match(texts.join("\n"), /^spare is down, so it has no vote/);
    const description = { ...aNode().description, hostname: "other" };
    daemon.memory.seed("node", aNode({ id: "node3", description, status: { state: "DOWN" } }));
    assert.equal(
      await skep("node promote other"),
      `WARNING: ${texts[0]?.replace("spare", "other")}\nNode other will become a manager when it is back.`,
    );
  });

  it("give up a volume's old host only if the page asks for it", async () => {
    const queries: unknown[] = [];
    const started = {
      TransferID: "t",
      Volumes: ["db"],
      Backup: { ID: "abcd", Time: "2026-03-01T14:30:00Z" },
    };
    const record = async (_path: string, options?: { query?: { giveUpHost?: unknown } }) => {
      queries.push(options?.query?.giveUpHost);
      return started;
    };
    client = Object.assign(new ApiClient("unix:///unused"), { post: record });
    for (const giveUpHost of [false, true])
      await post("volume/restore", { name: "db", at: "abcd", volumes: "db", giveUpHost });
    assert.deepEqual(queries, [undefined, 1]);
  });

  it("do not scale an autoscaled service", async () => {
    await post("service/autoscale", { id: "web", policy: "min=2,max=5,cpu=70" });
    const { error } = await post("service/scale", { id: "web", replicas: 3 });
    assert.match(error?.message ?? "", /is autoscaled/);
    await post("service/autoscale", { id: "web", policy: "" });
    assert.equal((await post("service/scale", { id: "web", replicas: 3 })).error, undefined);
  });
});
