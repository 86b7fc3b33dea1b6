import assert from "node:assert/strict";
import { BuildOutput } from "../../../../src/image/build/buildah/build-output.ts";
import { checkSyntax } from "../../../../src/image/build/dockerfile/check-syntax.ts";
import { contextPaths } from "../../../../src/image/build/dockerfile/context-paths.ts";
import { parseDockerfile } from "../../../../src/image/build/dockerfile/instructions.ts";
import { withPlainSteps } from "../../../../src/image/build/dockerfile/plain-steps.ts";
import { planStages } from "../../../../src/image/build/dockerfile/plan-stages.ts";
import { rewriteDockerfile } from "../../../../src/image/build/dockerfile/rewrite.ts";
import { withTriggerSteps } from "../../../../src/image/build/dockerfile/triggers.ts";

function plan(text: string, version = "1.39.3", target = "") {
  const { instructions } = parseDockerfile(text);
  for (const instruction of instructions) checkSyntax(instruction, version);
  const predefined = { TARGETARCH: "arm64" };
  const options = { target, buildArgs: { GIVEN: "2" }, predefined };
  const staged = withTriggerSteps(planStages(instructions, options), new Map(), version);
  return withPlainSteps(staged, options, new Map());
}

describe("the Dockerfile that buildah gets", () => {
  for (const { name, given, target, want } of [
    {
      name: "has joined lines without comments",
      given: "\ufefffrom a as X\r\nRUN one \\ \r\n# note\r\n\r\n two",
      want: "FROM <a> AS x\nRUN one  two",
    },
    {
      name: "follows the escape directive",
      given: "# syntax=docker/dockerfile:1\n# escape=`\nFROM a AS x\nRUN one `\ntwo\\\nUSER u",
      want: "FROM <a> AS x\nRUN one two\\\nUSER u",
    },
    {
      name: "has the images that the arguments name",
      given: `ARG GIVEN=1 B="a:$GIVEN"\nFROM $B-\${NONE:-\${TARGETARCH}}\${B:+-slim} AS x`,
      want: 'ARG GIVEN=1\nARG B="a:$GIVEN"\nFROM <a:2-arm64-slim> AS x',
    },
    {
      name: "has only the stages that the target needs",
      given: "FROM a\nFROM b\nFROM scratch AS x\nCOPY --link --from=1 p q\nFROM d",
      target: "X",
      want: "FROM <b> AS unnamed-stage-1\nFROM scratch AS x\nCOPY --from=unnamed-stage-1 p q",
    },
    {
      name: "tells a stage from the image of the same name",
      given: "FROM a AS a\nFROM a AS x\nRUN --mount=from=c,target=/c ls",
      want: "FROM <a> AS a\nFROM a AS x\nRUN --mount=type=bind,from=<c>,target=/.skep-mount//c ls",
    },
    {
      name: "has the triggers of a stage as steps, and keeps those of the target",
      given: "FROM a AS w\nONBUILD RUN --mount=dst=/c,z ls\nFROM w AS x\nONBUILD USER u",
      want: "FROM <a> AS w\nFROM w AS x\nRUN --mount=type=bind,target=/.skep-mount//c ls\nONBUILD USER u",
    },
    {
      name: "has absolute targets of mounts",
      given: "FROM a AS w\nWORKDIR /p\nFROM w AS x\nWORKDIR q\nRUN --mount=target=. ls",
      want: "FROM <a> AS w\nWORKDIR /p\nFROM w AS x\nWORKDIR q\nRUN --mount=type=bind,target=/.skep-mount//p/q ls",
    },
    {
      name: "repeats the arguments of a stage in the stages that are based on it",
      given: `ARG G=g\nFROM a AS w\nARG G GIVEN A="it's $G\\n" N\nFROM w AS x`,
      want: `ARG G=g\nFROM <a> AS w\nARG G\nARG GIVEN\nARG A="it's $G\\n"\nARG N\nFROM w AS x\nARG G='g'\nARG GIVEN\nARG A='it'"'"'s g\\n'\nARG N`,
    },
    {
      name: "has mounts without variables, and with switches that mean what they say",
      given:
        "FROM a AS x\nENV D /a b\nARG D=no\nRUN --mount=src=$D,dst=/../c,rw=false --mount=dst=/d,ro=false --mount=type=tmpfs,dst=/e,size=9 ls",
      want: 'FROM <a> AS x\nENV D /a b\nARG D=no\nRUN --mount=type=bind,source="/a b",target=/.skep-mount//c --mount=type=bind,target=/.skep-copy//d,rw --mount=type=tmpfs,target=/.skep-mount//e,tmpfs-size=9 ls',
    },
    {
      name: "keeps heredocs as they are",
      given: "FROM a AS x\nRUN cat <<-'E'\nFROM b \\\n# kept\n\tE\nRUN echo 'a <<E'",
      want: "FROM <a> AS x\nRUN cat <<-'E'\nFROM b \\\n# kept\n\tE\nRUN echo 'a <<E'",
    },
  ]) {
    it(name, () => {
      const planned = plan(given, undefined, target);
      const images = planned.stages
        .flatMap(({ steps }) => steps.flatMap(({ sources }) => [...sources.values()]))
        .filter(({ kind }) => kind === "image");
      const imageIds = new Map(images.map((source) => [source, `<${source.name}>`]));
      const rewriting = {
        escapeCharacter: "\\",
        imageIds,
        workingDirs: new Map(),
        inputDigests: new Map(),
        argumentKeys: new Map(),
        hasSetId: false,
      };
      assert.equal(rewriteDockerfile(planned, rewriting), `# escape=\\\n${want}\n`);
    });
  }
});

describe("a broken Dockerfile", () => {
  for (const [given, want] of [
    ["# nothing", /no FROM instruction/],
    ["RUN true", /line 1: no build stage/],
    ["FROM a b", /line 1: FROM requires either one or three/],
    ["FROM $GIVEN", /line 1: base name \(\$GIVEN\) should not be blank/],
    ["FROM a AS x\nFROM a AS X", /line 2: x stage name already used/],
    ["FROM a\nRUN a \\\n b\n&& c", /line 4: unknown instruction: &&/],
    ["FROM a\nCOPY x", /line 2: COPY requires at least two/],
    ["FROM a\nCOPY --form=b x y", /line 2: unknown flag: --form/],
    ["FROM a\nCOPY --from=0 x y", /line 2: invalid from flag value 0/],
    ["FROM a\nENV A=1 B", /line 2: Syntax error - can't find = in "B"/],
    ["FROM a\nRUN <<E\ntrue", /line 2: unterminated heredoc E/],
    ["FROM a\nRUN <<E\nE", /line 2: a heredoc needs buildah 1.35 or later; this node has 1.28.2/],
    ["FROM a\nCOPY --exclude=x . .", /line 2: COPY --exclude needs buildah 1.38/],
    ["FROM a\nADD https://git.example/r.git#v1 /", /line 2: ADD from Git needs buildah 1.38/],
    ["FROM a\nARG A=x,rw\nRUN --mount=dst=$A ls", /line 3: cannot use "x,rw" as the target/],
    ['FROM a\nRUN --mount=type=cache,dst=/c,i"d"=.. ls', /line 2: unknown option of a mount/],
    ["FROM a\nRUN --mount=dst=/c,U ls", /line 2: unknown option of a mount: "u"/],
    ["FROM a AS x\nONBUILD FROM b\nFROM x", /line 3: FROM is not allowed as an ONBUILD trigger/],
    ["FROM a AS x\nONBUILD COPY --from=b f /\nFROM x", /line 3: an ONBUILD trigger reads from "b"/],
    [`FROM a\nRUN ${"x".repeat(65_000)}`, /line 2: the instruction is longer than/],
    [`ARG A=x\n${"ARG A=$A$A\n".repeat(40)}`, /line 18: a value is longer than/],
    ["FROM a\n".repeat(1001), /line 1001: .* at most 1000 stages/],
  ] as const) {
    it(`is refused with ${want.source}`, () => assert.throws(() => plan(given, "1.28.2"), want));
  }
});

describe("the output of a build", () => {
  it("numbers the steps across stages and triggers, and names the line that has failed", () => {
    const output = new BuildOutput(plan("FROM a AS x\nONBUILD RUN inherited\nFROM x\nRUN make"));
    const pieces = [
      "[1/2] STEP 1/1: FROM 0a\n--> 0123456789a\n[2/2] STEP 1/3: FROM x\n[2/2] ST",
      "EP 2/3: RUN inherited\n[2/2] STEP 3/3: RUN make\nno rule",
      'Error: building at STEP "RUN make": while running runtime: exit status 2\n',
    ];
    assert.equal(
      pieces.map((piece) => output.translate(piece)).join(""),
      "Step 1/3 : FROM a AS x\n ---> 0123456789a\nStep 2/3 : FROM x\n" +
        "# Executing build trigger: RUN inherited\nStep 3/3 : RUN make\nno rule\n",
    );
    assert.match(output.failure().message, /^Dockerfile line 4: .*make' returned .* code: 2$/);
  });
});

describe("the paths that a build reads from its context", () => {
  for (const [given, want] of [
    ["COPY --from=b x y\nADD https://h/x /\nCOPY <<E /x\nE\nRUN --mount=type=cache,dst=/c ls", []],
    ['COPY ./a ../b/ *.json /\nADD ["c d", "/"]', ["a", "b", "*.json", "c d"]],
    ["COPY apps/$APP/src lib/[id].js /\nRUN --mount=src=m,dst=/m ls", ["apps", "lib", "m"]],
    ["COPY a $ANY /", ["."]],
    ["COPY a /\nRUN --mount=target=/all ls", ["."]],
  ] as const) {
    it(`are [${want}] for ${JSON.stringify(given)}`, () => {
      assert.deepEqual(contextPaths(plan(`FROM a\n${given}`).stages[0]?.steps ?? []), want);
    });
  }
});
