import assert from "node:assert/strict";
import type { ImageConfig } from "../../../src/model/images/image-config.ts";
import {
  commitConfig,
  emptyImageConfig,
} from "../../../src/rest/translate/containers/commit-config.ts";
import { JsonObject } from "../../../src/rest/translate/fields/json-object.ts";
import { applyChanges } from "../../../src/rest/translate/images/config-changes.ts";
import { aContainer } from "../../support/fakes/fake-containers.ts";

describe("the changes of commit and import", () => {
  const base = { ...emptyImageConfig, env: ["A=1"], cmd: ["old"], workingDir: "/srv" };
  const table: { given: string[]; want: Partial<ImageConfig> }[] = [
    { given: ["cmd echo $A"], want: { cmd: ["/bin/sh", "-c", "echo $A"] } },
    { given: ['ENTRYPOINT ["a"]'], want: { entrypoint: ["a"], cmd: [] } },
    { given: ['CMD ["b"]\nENTRYPOINT ["a"]'], want: { entrypoint: ["a"], cmd: ["b"] } },
    { given: [`ENV B="$A \\"x" A='$A' C=a\\ b`], want: { env: ["A=$A", 'B=1 "x', "C=a b"] } },
    { given: [`ENV B \${X:-$A} and \${A:+set}`], want: { env: ["A=1", "B=1 and set"] } },
    { given: ['LABEL "a b"=c d='], want: { labels: { "a b": "c", d: "" } } },
    { given: ["EXPOSE 80 53-54/UDP"], want: { exposedPorts: ["80/tcp", "53/udp", "54/udp"] } },
    { given: ['VOLUME ["/a b"]', "VOLUME /c /d"], want: { volumes: ["/a b", "/c", "/d"] } },
    { given: ["WORKDIR app", "USER $A"], want: { workingDir: "/srv/app", user: "1" } },
    {
      given: ["STOPSIGNAL SIGINT", "ONBUILD RUN a"],
      want: { stopSignal: "SIGINT", onBuild: ["RUN a"] },
    },
    {
      given: ["HEALTHCHECK --interval=1m5s --retries=2 CMD a b"],
      want: {
        healthcheck: {
          test: ["CMD-SHELL", "a b"],
          intervalMs: 65_000,
          retries: 2,
          timeoutMs: 0,
          startPeriodMs: 0,
          startIntervalMs: 0,
        },
      },
    },
  ];
  for (const { given, want } of table) {
    it(`apply ${JSON.stringify(given)}`, () =>
      assert.deepEqual(applyChanges(base, given), { ...base, ...want }));
  }

  const wrong: [string, RegExp][] = [
    ["COPY a b", /COPY is not a valid change command/],
    ["USER", /requires at least one argument/],
    ["ENV A", /not name=value/],
    ['ENV A="b', /is not closed/],
    ["EXPOSE 70000", /not a port/],
    ["EXPOSE 1-65535 1/udp", /at most 65535 ports/],
    ["STOPSIGNAL SIGNONE", /invalid change.*signal/i],
    ["HEALTHCHECK --interval=5 CMD a", /not an option/],
    ["ENV A=$A$A\n".repeat(40), /with A, .* more than the limit of 1 MiB/],
    [`${"ENV A=x$A$A\n".repeat(15)}ENV ${"B=$A ".repeat(99)}`, /more than the limit of 1 MiB/],
    ["#".repeat(20_000), /more than 16384 characters/],
  ];
  for (const [given, message] of wrong) {
    it(`refuse ${JSON.stringify(given.slice(0, 30))}`, () =>
      assert.throws(() => applyChanges(base, [given]), { status: 400, message }));
  }
});

describe("the defaults of a committed image", () => {
  it("have the request's settings, and not the identity of a task", () => {
    const task = {
      ...aContainer(0),
      settings: undefined,
      hostname: "h",
      env: ["HOSTNAME=h", "A=1"],
      labels: { "com.docker.swarm.task.id": "t", tier: "web" },
    };
    const { env, labels, cmd } = commitConfig(
      task,
      emptyImageConfig,
      new JsonObject({ Env: ["B=2"], Cmd: ["new"] }),
    );
    assert.deepEqual([env, labels, cmd], [["A=1", "B=2"], { tier: "web" }, ["new"]]);
  });
});
