import assert from "node:assert/strict";
import { stackNameOf } from "../../../src/cli/project/open-project.ts";
import { planBuilds } from "../../../src/project/plan/plan-builds.ts";
import { problemLine } from "../../../src/project/problems.ts";
import { readStack } from "../../../src/project/semantics/read-stack.ts";

function read(services: string, purpose: "build" | "deploy" = "build") {
  const sources = [{ file: "f.yml", text: `services: ${services}` }];
  const variables = (name: string) => (name === "SET" ? "yes" : undefined);
  return readStack(sources, "/project", variables, { readBytes: () => undefined }, purpose);
}

describe("the name of a project's stack", () => {
  for (const [from, want] of [
    [{ folder: "/src/My Shop.v2" }, "myshopv2"],
    [{ folder: "/src/_shop" }, "shop"],
    [{ folder: "/src/a", fromFile: "blog" }, "blog"],
    [{ folder: "/src/a", fromFile: "blog", explicit: "Staging" }, "Staging"],
  ] as const) {
    it(`is ${want} for ${JSON.stringify(from)}`, () => assert.equal(stackNameOf(from), want));
  }

  it("is asked for if the folder gives none", () => {
    assert.throws(() => stackNameOf({ folder: "/" }), /use -p/);
  });
});

describe("the builds of a stack", () => {
  it("are shared by services with the same settings", () => {
    const { model } = read(
      "{ A_: { build: web }, b: { build: web, image: x:1 }, c: { build: { args: [SET, UNSET] } } }",
    );
    assert.deepEqual(
      planBuilds("Shop", model).map(({ images, settings }) => [
        images,
        settings.context,
        settings.args,
      ]),
      [
        [["shop-a", "x:1"], "/project/web", {}],
        [["shop-c"], "/project", { SET: "yes", UNSET: null }],
      ],
    );
  });

  it("cannot make one image in two ways", () => {
    const { model } = read("{ a: { build: a, image: x }, b: { build: b, image: x:latest } }");
    assert.throws(
      () => planBuilds("shop", model),
      /services a and b both build the image x:latest/,
    );
  });

  for (const [build, want] of [
    ["https://example.com/a.git", /build.context is a URL/],
    ["{ dockerfile: a, dockerfile_inline: b }", /cannot stand beside dockerfile/],
    ["{ platforms: [linux/amd64, linux/arm64] }", /only one platform/],
    ["{ secrets: [token] }", /names "token"/],
    ["{ contxt: . }", /did you mean context/],
  ] as const) {
    it(`refuse ${build}, which only a deploy without builds passes over`, () => {
      const services = `{ a: { image: a, build: ${build} } }`;
      assert.match(read(services).problems.errors.map(problemLine).join(), want);
      const { errors, warnings } = read(services, "deploy").problems;
      assert.deepEqual(errors, []);
      assert.match(warnings.map(problemLine).join(), /services.a.build is ignored/);
    });
  }
});
