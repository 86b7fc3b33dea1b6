import assert from "node:assert/strict";
import { tryCommand } from "../../../src/base/command.ts";
import { ClusterError } from "../../../src/base/errors.ts";
import { ControlDaemon } from "../../support/cluster/control-daemon.ts";
import { binaries } from "../../support/cluster/test-daemon.ts";
import { tempFolder } from "../../support/folders.ts";

describe("an error of the daemon, as the program prints it", () => {
  let daemon: ControlDaemon;

  before(async () => {
    daemon = await ControlDaemon.start();
    daemon.served.cluster.listNodes = () => Promise.reject(new ClusterError("NOT_LEADER", "none"));
  });
  after(() => daemon.stop());

  async function errorWith(variables: Record<string, string>): Promise<string> {
    const env = { PATH: process.env["PATH"], HOME: tempFolder("messages"), ...variables };
    const args = ["-H", daemon.address, "node", "ls"];
    const { exitCode, stderr } = await tryCommand(binaries.skep, args, { env, timeoutMs: 60_000 });
    assert.equal(exitCode, 1);
    return stderr;
  }

  it("has one line without gRPC's prefix, and the advice below it", async () =>
    assert.match(
      await errorWith({}),
      /^Error response from daemon: The swarm does not have a leader\.\n( {2}.*\n)+ {4}skep status\n/,
    ));

  it("gets no line breaks with SKEP_WRAP=0", async () =>
    assert.match(await errorWith({ SKEP_WRAP: "0" }), /have a leader\. It's possible/));
});
