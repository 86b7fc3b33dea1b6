import assert from "node:assert/strict";
import { checkSteps } from "../../../src/builder/run/limited-builds.ts";
import { isSpare, withReleaseTag } from "../../../src/image/spare-images.ts";
import { planDockerfile } from "../../support/builds/plan-dockerfile.ts";

async function check(line: string, bounds = { isLimited: true, isRemapped: false }): Promise<void> {
  const args = "ARG URL=http://a.test/x REST=ttp://a.test/x VERSION=1 TARGET=/t FILE=f";
  checkSteps(await planDockerfile(`FROM scratch\n${args}\n${line}`), bounds);
}

describe("a deployer's build", () => {
  for (const line of [
    "ADD http://a.test/x /",
    'ADD ["https://a.test/x", "/"]',
    "ADD git@a.test:x/y.git /",
    "ADD a $URL /",
    "ADD h$REST /",
    "RUN --network=host true",
  ]) {
    it(`may not have ${line}, unlike an administrator's`, async () => {
      await assert.rejects(check(line), /line 3: .* needs the right "admin"/);
      await assert.doesNotReject(check(line, { isLimited: false, isRemapped: false }));
    });
  }

  for (const line of ["ADD app-$VERSION.tar /", "ADD html $TARGET", "COPY $FILE /"]) {
    it(`may have ${line}`, () => assert.doesNotReject(check(line)));
  }
});

describe("any build", () => {
  for (const flag of ["--network=host", "--security=insecure"]) {
    it(`may not have RUN ${flag} with remapped users`, () =>
      assert.rejects(
        check(`RUN ${flag} true`, { isLimited: false, isRemapped: true }),
        /line 3: .*leave the flag out/,
      ));
  }
});

describe("the image of an earlier deploy", () => {
  it("is spare in spite of its tag, unless a person has given it another", () => {
    const image = { id: "sha256:a", layers: [], digests: [], tags: ["app:1"] };
    assert.equal(isSpare(image), false);
    assert.equal(isSpare(withReleaseTag(image, "app:1", "app")), true);
    assert.equal(
      isSpare(withReleaseTag({ ...image, tags: ["app:1", "app:keep"] }, "app:1", "app")),
      false,
    );
  });
});
