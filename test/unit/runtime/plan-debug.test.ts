import assert from "node:assert/strict";
import { type DebugSpec, planDebug } from "../../../src/runtime/debug/plan-debug.ts";
import { buildTestConfig, plainSpec, testHost } from "../../support/images/oci-fixtures.ts";

describe("the configuration of a debug container", () => {
  const spec = {
    ...plainSpec,
    env: ["A=task", "B=task", "C=task", "PATH=/app", "LD_PRELOAD=/x"],
    capabilities: { add: ["NET_ADMIN"], drop: ["ALL"] },
    resources: { memoryBytes: 2 ** 26 },
    mounts: [
      { type: "bind", source: "/srv", target: "/data", readOnly: true, options: ["rshared"] },
    ],
  } as const;
  const config = buildTestConfig(spec);
  config.process.apparmorProfile = "own";
  const plain = { args: [], env: [], cwd: "", user: "", tty: false, openStdin: true };
  const plan = (more: Partial<DebugSpec> = {}) =>
    planDebug({
      task: { spec, config },
      debug: { ...plain, layerPaths: [], imageEnv: [], ...more },
      user: undefined,
      rootfs: "/r",
      cgroupsPath: "/c",
      host: testHost,
    });

  it("has the task's privileges and limits, and no folder of the host", () => {
    const { process, linux, mounts } = plan();
    assert.deepEqual([process.apparmorProfile, process.noNewPrivileges], ["own", true]);
    assert.deepEqual(process.capabilities.bounding, ["CAP_NET_ADMIN"]);
    assert.deepEqual(
      [linux.seccomp, linux.resources],
      [config.linux.seccomp, config.linux.resources],
    );
    assert.equal(linux.rootfsPropagation, undefined);
    assert.ok(mounts.every(({ type }) => type !== "bind"));
  });

  it("takes variables from the caller, else the image, else the task", () => {
    const { env } = plan({ imageEnv: ["B=image", "C=image"], env: ["C=caller"] }).process;
    assert.deepEqual(
      env.filter((one) => /^(.=|LD_|PATH=\/app)/.test(one)),
      ["A=task", "B=image", "C=caller"],
    );
  });
});
