import assert from "node:assert/strict";
import { diskFullCause } from "../../../../src/image/build/buildah/build-output.ts";
import { baseConfig, resultConfig } from "../../../../src/image/build/buildah/image-configs.ts";
import { parseDockerfile } from "../../../../src/image/build/dockerfile/instructions.ts";
import { planStages } from "../../../../src/image/build/dockerfile/plan-stages.ts";
import { withWorkdirSteps } from "../../../../src/image/build/dockerfile/workdir-steps.ts";
import type { HistoryRecord } from "../../../../src/image/history-records.ts";

describe("the history that buildah gets for a base image", () => {
  for (const history of [undefined, [{ empty_layer: true }, {}], [{}, {}, {}]]) {
    it(`has one dated entry for each layer, given ${JSON.stringify(history)}`, () => {
      const image = { id: "", rawConfig: { history }, layers: ["a", "b"], created: "" };
      const records: HistoryRecord[] = JSON.parse(baseConfig(image, ["x", "y"])).history;
      assert.equal(records.filter((one) => one.created && !one.empty_layer).length, 2);
    });
  }
});

describe("the exposed ports of a result", () => {
  const portsOf = (text: string): string[] => {
    const built = JSON.stringify({ config: { ExposedPorts: { [text]: {} } } });
    return Object.keys(JSON.parse(resultConfig(built, [])).config.ExposedPorts);
  };
  it("are single ports", () => assert.deepEqual(portsOf("80-81/UDP"), ["80/udp", "81/udp"]));
  it("end at 65535", () => assert.throws(() => portsOf("1-9999999999/tcp"), /invalid range/));
});

describe("the step that creates a WORKDIR", () => {
  for (const { name, given, want } of [
    { name: "is left to RUN", given: "WORKDIR /a\nENV A=1\nRUN ls", want: [] },
    { name: "is left to a plain COPY into it", given: "WORKDIR /a\nCOPY x ./", want: [] },
    { name: "precedes a COPY with an owner", given: "WORKDIR /a\nCOPY --chown=1 x .", want: [""] },
    { name: "precedes a change of the user", given: "WORKDIR /a\nUSER u\nRUN ls", want: [""] },
    { name: "has the inherited user", given: "USER u\nFROM x\nWORKDIR /a", want: ["--chown=u"] },
  ]) {
    it(name, () => {
      const { instructions } = parseDockerfile(`FROM a AS x\n${given}`);
      const plan = planStages(instructions, { target: "", buildArgs: {}, predefined: {} });
      const steps = withWorkdirSteps(plan, new Map()).stages.flatMap((stage) => stage.steps);
      assert.deepEqual(
        steps.filter(({ isAdded }) => isAdded).map(({ flags }) => flags[1] ?? ""),
        want,
      );
    });
  }
});

describe("a message of buildah", () => {
  it("reports a full disk only outside of quotes", () => {
    assert.ok(diskFullCause('writing "/a": no space left on device'));
    assert.equal(diskFullCause('stat "/no space left on device": no such file'), undefined);
  });
});
