import assert from "node:assert/strict";
import { parseDockerfile } from "../../../../src/image/build/dockerfile/instructions.ts";
import {
  splitLastSettings,
  withLastSettings,
} from "../../../../src/image/build/dockerfile/last-settings.ts";
import { planStages } from "../../../../src/image/build/dockerfile/plan-stages.ts";

function lastOf(...lines: string[]) {
  const { instructions } = parseDockerfile(["FROM base", ...lines].join("\n"));
  const plan = planStages(instructions, { target: "", buildArgs: {}, predefined: {} });
  return splitLastSettings(plan).last;
}

describe("the last settings of a Dockerfile", () => {
  for (const line of [
    "ENV A=$B",
    'ENV A="b c"',
    "ENV A b",
    "USER $U",
    "EXPOSE 80-82",
    "EXPOSE 70000",
    "CMD run it",
    "CMD []",
    "CMD [1]",
    'ENTRYPOINT ["run"]',
  ]) {
    it(`are left to buildah up to ${line}`, () => {
      const last = lastOf("COPY . .", "ENV B=1", line, "USER web");
      assert.deepEqual(
        last.map(({ operands }) => operands),
        ["web"],
      );
    });
  }

  it("are left to buildah in a stage without a layer", () => {
    assert.deepEqual(lastOf("USER web"), []);
  });

  it("change the configuration and its history", () => {
    const last = lastOf("RUN true", "ENV A=2 AB=", "EXPOSE 80 53/udp", "USER 7:7", 'CMD ["$A"]');
    const before = {
      config: { Env: ["A=1", "C=3"], ExposedPorts: { "1/tcp": {} } },
      history: [{}],
    };
    const { config, history } = JSON.parse(withLastSettings(JSON.stringify(before), last));
    assert.deepEqual(config, {
      Env: ["A=2", "C=3", "AB="],
      ExposedPorts: { "1/tcp": {}, "80/tcp": {}, "53/udp": {} },
      User: "7:7",
      Cmd: ["$A"],
    });
    assert.equal(history.length, 5);
    assert.deepEqual(history[3], { created_by: "/bin/sh -c #(nop) USER 7:7", empty_layer: true });
  });
});
