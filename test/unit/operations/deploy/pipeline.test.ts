import assert from "node:assert/strict";
import { openProject } from "../../../../src/cli/project/open-project.ts";
import { ApiClient } from "../../../../src/client/connection/client.ts";
import type { DeployEvent, DeployOptions } from "../../../../src/operations/deploy/context.ts";
import { deploy } from "../../../../src/operations/deploy/pipeline.ts";
import type { CommonEvent } from "../../../../src/operations/session.ts";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { checkout, fileIn, idle, VariableStack } from "../../cli/env/variable-stack.ts";

describe("the deploy of a project", () => {
  let shop: VariableStack;

  beforeEach(async () => {
    shop = new VariableStack(await ControlDaemon.start());
  });
  afterEach(() => shop.stop());

  async function run(options: Partial<DeployOptions>) {
    const compose = `services:\n  web: { ${idle}, environment: { A: "\${NOT_SET_ANYWHERE}" } }`;
    const project = await openProject({ file: [fileIn(checkout(compose), "compose.yaml")] });
    const events: (CommonEvent | DeployEvent)[] = [];
    const session = {
      client: new ApiClient(shop.daemon.address),
      interrupted: new AbortController().signal,
      now: () => 0,
      emit: (event: CommonEvent | DeployEvent) => void events.push(event),
    };
    const result = await deploy(session, project, { resolveImage: "never", ...options });
    return {
      ...result,
      warnings: events.flatMap((one) => (one.kind === "warning" ? one.text : [])),
    };
  }

  it("returns its plan in a dry run, changes nothing, and leaves the exit code alone", async () => {
    const before = process.exitCode;
    const { state, release, warnings } = await run({ dryRun: true });
    assert.equal(state, "planned");
    assert.deepEqual(
      release.Services.map(({ Name, Action }) => [Name, Action]),
      [["shop_web", "create"]],
    );
    assert.match(warnings.join(), /NOT_SET_ANYWHERE/);
    assert.equal(shop.container(), undefined);
    assert.equal(process.exitCode, before);
  });

  it("returns the release that it has started", async () => {
    const { state, release } = await run({ detach: true });
    await shop.daemon.memory.clock.run(100);
    assert.deepEqual([state, release.Number], ["started", 1]);
    assert.deepEqual(shop.container()?.env, ["A="]);
  });
});
