import assert from "node:assert/strict";
import { parseDockerfile } from "../../../src/image/build/dockerfile/instructions.ts";
import { withPlainSteps } from "../../../src/image/build/dockerfile/plain-steps.ts";
import { planStages } from "../../../src/image/build/dockerfile/plan-stages.ts";
import { withLimits } from "../../../src/image/build/limited-builds.ts";
import { isSpare, withReleaseTag } from "../../../src/image/spare-images.ts";

function limited(line: string, stack = "shop"): readonly string[] | undefined {
  const options = { target: "", buildArgs: {}, predefined: {} };
  const { instructions } = parseDockerfile(`FROM scratch\n${line}`);
  const plan = withPlainSteps(planStages(instructions, options), options, new Map());
  return withLimits(plan, stack).stages[0]?.steps.at(-1)?.flags;
}

describe("a deployer's build", () => {
  for (const line of [
    "ADD http://a.test/x /",
    'ADD ["https://a.test/x", "/"]',
    "ADD a $URL /",
    "ADD h$REST /",
    "RUN --network=host true",
  ]) {
    it(`may not have ${line}`, () =>
      assert.throws(() => limited(line), /line 2: .* needs the right "admin"/));
  }

  for (const line of ["ADD app-$VERSION.tar /", "ADD html $TARGET", "COPY $FILE /"]) {
    it(`may have ${line}`, () => assert.deepEqual(limited(line), []));
  }

  it("has the cache mounts of its stack", () => {
    const line = "RUN --mount=target=/c,type=cache true";
    assert.deepEqual(limited(line), limited(line));
    assert.notDeepEqual(limited(line), limited(line, "blog"));
  });
});

describe("the image of an earlier deploy", () => {
  it("is spare in spite of its tag, unless a person has given it another", () => {
    const image = { id: "sha256:a", layers: [], digests: [], tags: ["app:1"] };
    assert.equal(isSpare(image), false);
    assert.equal(isSpare(withReleaseTag(image, "app:1")), true);
    assert.equal(
      isSpare(withReleaseTag({ ...image, tags: ["app:1", "app:keep"] }, "app:1")),
      false,
    );
  });
});
