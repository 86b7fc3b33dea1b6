import assert from "node:assert/strict";
import { stackLabel } from "../../../../src/api/syntax/stack-label.ts";
import type { ReleaseJson } from "../../../../src/api/wire/release.ts";
import { ApiClient } from "../../../../src/client/connection/client.ts";
import { readOutageMessages, reportServing } from "../../../../src/operations/releases/serving.ts";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { aSession } from "../../../support/fakes/session.ts";

const Services = ["shop_web", "shop_worker"].map((Name) => ({
  Name,
  Action: "keep",
  DependsOn: [],
}));
const release = { Stack: "shop", Number: 2, Services } as unknown as ReleaseJson;

describe("the outcome of a deploy with a stopped service", () => {
  let daemon: ControlDaemon;

  before(async () => {
    daemon = await ControlDaemon.start();
    const flags = ["-d", "--replicas=0", `--label=${stackLabel}=shop`];
    for (const { Name } of Services)
      await daemon.skep("service", "create", ...flags, `--name=${Name}`, "busybox");
    await new ApiClient(daemon.address).services.stop("shop_worker");
  });
  after(() => daemon.stop());

  for (const [name, untouched, isServing, want] of [
    [
      "is serving if it left that out",
      ["shop_worker"],
      true,
      /^Release 2 of stack shop is serving/,
    ],
    [
      "is not serving if it includes that",
      ["shop_web"],
      false,
      /not serving:\nservice shop_worker is stopped$/,
    ],
  ] as const) {
    it(name, async () => {
      const lines: string[] = [];
      const client = new ApiClient(daemon.address);
      const session = aSession({ client, print: (text) => lines.push(text) });
      const options = { isUnchanged: false, timeoutMs: 0, graceMs: {}, untouched };
      assert.equal(await reportServing(session, release, options), isServing);
      assert.match(lines.join("\n"), want);
      assert.equal((await readOutageMessages(session, release, untouched)).length === 0, isServing);
    });
  }
});
