import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { tempFolder } from "../../../support/folders.ts";

// Each leaves out a field for which the daemon stores a default.
const settings = [
  "deploy: { restart_policy: {} }",
  "deploy: { restart_policy: { delay: 1s } }",
  "deploy: { restart_policy: { max_attempts: 3, window: 1m } }",
  "deploy: { mode: replicated-job, restart_policy: { max_attempts: 1 } }",
  "deploy: { update_config: { delay: 1s }, rollback_config: { delay: 1s } }",
  "deploy: { update_config: {}, rollback_config: {}, resources: {}, placement: {} }",
  "deploy: { mode: global-job }",
  "ports: [{ target: 80 }]",
  "volumes: [{ type: tmpfs, target: /a }, { type: volume, target: /b }]",
  "healthcheck: { interval: 5s }",
  "logging: { options: { max-size: 1m } }",
];

describe("stack diff of the file that was deployed", () => {
  let daemon: ControlDaemon;
  beforeEach(async () => {
    daemon = await ControlDaemon.start();
  });
  afterEach(async () => {
    process.exitCode = undefined;
    await daemon.stop();
  });

  for (const setting of settings) {
    it(`shows no change for ${setting}`, async () => {
      const file = join(tempFolder("unchanged"), "stack.yaml");
      writeFileSync(file, `services: { web: { image: busybox, ${setting} } }`);
      const flags = ["-c", file, "--resolve-image=never", "shop"];
      const deployed = await daemon.skep("stack", "deploy", "--detach", ...flags);
      assert.equal(deployed.exitCode, 0, deployed.output);
      assert.match((await daemon.skep("stack", "diff", ...flags)).output, /^no changes$/m);
    });
  }
});
