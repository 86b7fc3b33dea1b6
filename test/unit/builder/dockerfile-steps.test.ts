// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the variables of Dockerfiles look like this
import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import type { PlanOptions } from "../../../src/builder/dockerfile/plan.ts";
import { planDockerfile } from "../../support/builds/plan-dockerfile.ts";

const context = { kind: "context", name: "" };
const images = {
  a: { Env: ["PATH=/bin"] },
  full: {
    Env: ["E=1"],
    Cmd: ["old"],
    User: "u",
    WorkingDir: "/w",
    Labels: { l: "1" },
    Volumes: null,
    StopTimeout: 3,
  },
};

async function targetOf(text: string, options: Partial<PlanOptions> = {}) {
  const whole = /^FROM /m.test(text) ? text : `FROM a\n${text}`;
  return must((await planDockerfile(whole, options, images)).stages.at(-1), "the target");
}

function assertFields(given: object | undefined, want: object): void {
  const fields = new Map(Object.entries(given ?? {}));
  assert.deepEqual(
    Object.fromEntries(Object.keys(want).map((key) => [key, fields.get(key)])),
    want,
  );
}

describe("a word of a Dockerfile", () => {
  for (const [given, want] of [
    ["$V|${V}x|$Vx|$|$1a", "v1.2.3|v1.2.3x||$|a"],
    [`'$V "'"$V '"\\$V`, `$V "v1.2.3 '$V`],
    ['"a\\nb\\"\\\\"\\n', 'a\\nb"\\n'],
    ["${E:-d}|${E-d}|${U-d}|${U:-${U:-'}'}}", "d||d|}"],
    ["${E:+d}|${E+d}|${U+d}|${V:-${U?unused}}", "|d||v1.2.3"],
    ["${V#v}|${V#*.}|${V##*.}|${V#x}|${V#?}", "1.2.3|2.3|3|v1.2.3|1.2.3"],
    ["${V%.*}|${V%%.*}|${V%%*}|${U%x}", "v1.2|v1||"],
    ["${V/./-}|${V//./_}|${V//?./}|${V/1*/$E}|${V//.}", "v1-2.3|v1_2_3|v3|v|v123"],
    ["${P//\\//-}|${P%\\*}|${P#ü}", "ü-a-*|ü/a/|/a/*"],
  ] as const) {
    it(`${given} is ${want}`, async () => {
      const { config } = await targetOf(`ARG V=v1.2.3 E= P=ü/a/*\nLABEL word ${given}`);
      assert.equal(config.Labels?.["word"], want);
    });
  }
});

describe("the configuration of a stage", () => {
  const path = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
  for (const [given, want] of [
    ["FROM scratch", { Env: [path], WorkingDir: "/" }],
    ["FROM full", { Env: ["E=1", path], Cmd: ["old"], Volumes: undefined, StopTimeout: 3 }],
    [
      'ENV A=1 B="$A 2"\nENV A=3 C=$A\nENV D  x  y',
      { Env: ["PATH=/bin", "A=3", "B= 2", "C=1", "D=x  y"] },
    ],
    [
      'FROM full\nARG N=n\nLABEL "$N m"=1 __proto__=2',
      { Labels: JSON.parse('{"l":"1","n m":"1","__proto__":"2"}') },
    ],
    ["FROM full\nENTRYPOINT run it", { Entrypoint: ["/bin/sh", "-c", "run it"], Cmd: undefined }],
    ['CMD ["$A"]\nENTRYPOINT []', { Entrypoint: undefined, Cmd: ["$A"] }],
    ['FROM a AS x\nCMD ["c"]\nFROM x\nENTRYPOINT ["e"]', { Cmd: undefined }],
    ['SHELL ["bash", "-ec"]\nCMD [ -f x ]', { Cmd: ["bash", "-ec", "[ -f x ]"] }],
    ["FROM full\nWORKDIR a/../b/", { WorkingDir: "/w/b" }],
    [
      'ARG P="1 2-3/UDP"\nEXPOSE $P 80:8080',
      { ExposedPorts: { "1/tcp": {}, "2/udp": {}, "3/udp": {}, "8080/tcp": {} } },
    ],
    ['VOLUME /a /b\nVOLUME ["$PATH c"]', { Volumes: { "/a": {}, "/b": {}, "/bin c": {} } }],
    [
      "HEALTHCHECK --interval=1m --start-interval=2s --retries=3 cmd a $B",
      {
        Healthcheck: {
          Test: ["CMD-SHELL", "a $B"],
          Interval: 60e9,
          StartInterval: 2e9,
          Retries: 3,
        },
      },
    ],
    ["HEALTHCHECK NONE", { Healthcheck: { Test: ["NONE"] } }],
  ] as const) {
    it(`follows ${JSON.stringify(given)}`, async () =>
      assertFields((await targetOf(given)).config, want));
  }

  it("has the labels of the request last", async () => {
    const { config } = await targetOf("LABEL a=1 b=1", { labels: { b: "2" } });
    assert.deepEqual(config.Labels, { a: "1", b: "2" });
  });
});

describe("the action of a step", () => {
  const owned = (mode: number) => ({ uid: 0, gid: 0, mode });
  const git = { kind: "git", ref: "", subdir: "", checksum: "", keepGitDir: false };
  for (const [given, want] of [
    [
      "FROM full\nRUN a $B",
      { argv: ["/bin/sh", "-c", "a $B"], cwd: "/w", user: "u", network: "default" },
    ],
    ['RUN --network=none ["a", "$B"]', { argv: ["a", "$B"], network: "none" }],
    [
      "ARG G=g H=h\nFROM a AS x\nARG G U A=$G$H\nFROM x\nARG TARGETARCH\nRUN a",
      { env: ["PATH=/bin", "G=g", "A=g", "TARGETARCH=amd64"] },
    ],
    ["ENV A=env B=env\nARG A=arg B\nRUN a", { env: ["PATH=/bin", "A=arg", "B=env"] }],
    ["RUN <<-E\r\n\ta $B\r\n\tE", { argv: ["/bin/sh", "-c", "a $B\n"], script: undefined }],
    ["RUN cat <<-E >f\n\ta\n\tE", { argv: ["/bin/sh", "-c", "cat <<-E >f\n\ta\nE"] }],
    [
      "RUN <<E\n#!/bin/x\nE",
      {
        argv: ["/bin/sh", "-c", "/dev/pipes/E"],
        script: { path: "/dev/pipes/E", content: "#!/bin/x\n" },
      },
    ],
    [
      'ENV D="a b"\nWORKDIR /w\nRUN --mount=src=../$D,dst=c,rw=false --mount=ro=false a',
      {
        mounts: [
          { type: "bind", target: "/w/c", from: context, source: "/a b", isReadOnly: true },
          { type: "bind", target: "/w", from: context, source: "/", isReadOnly: false },
        ],
      },
    ],
    [
      "RUN --mount=type=cache,target=/c/,uid=7,mode=700,sharing=locked --mount=type=tmpfs,dst=/t,size=1k a",
      {
        mounts: [
          {
            type: "cache",
            target: "/c",
            id: "/c",
            sharing: "locked",
            isReadOnly: false,
            ...owned(0o700),
            uid: 7,
          },
          { type: "tmpfs", target: "/t", sizeBytes: 1024, isReadOnly: false },
        ],
      },
    ],
    [
      "RUN --mount=type=secret,id=k --mount=type=secret,id=k,env=K,required --mount=type=ssh a",
      {
        mounts: [
          { type: "secret", id: "k", target: "/run/secrets/k", isRequired: false, ...owned(0o400) },
          { type: "secret", id: "k", env: "K", isRequired: true, ...owned(0o400) },
          {
            type: "ssh",
            id: "default",
            target: "/run/buildkit/ssh_agent.0",
            isRequired: false,
            ...owned(0o600),
          },
        ],
      },
    ],
    [
      "FROM full\nCOPY a .",
      { from: context, destination: "/w/", sources: [{ kind: "path", path: "a", unpack: false }] },
    ],
    [
      'ADD ["a b", "d/."]',
      { destination: "/d/", sources: [{ kind: "path", path: "a b", unpack: true }] },
    ],
    [
      "ARG U=7\nCOPY --chown=$U --chmod=u+x,go=rX --link --parents=false --exclude=*.md --exclude=b a /d",
      {
        destination: "/d",
        chown: "7",
        chmod: "u+x,go=rX",
        link: true,
        parents: false,
        exclude: ["*.md", "b"],
      },
    ],
    [
      "COPY <<A <<'B' /d/\n'$PATH' \\$X\nA\n$PATH\nB",
      {
        sources: [
          { kind: "inline", name: "A", content: "'/bin' $X\n" },
          { kind: "inline", name: "B", content: "$PATH\n" },
        ],
      },
    ],
    [
      "ADD --unpack https://h.test/a.tgz?x=.git /",
      {
        sources: [{ kind: "url", url: "https://h.test/a.tgz?x=.git", checksum: "", unpack: true }],
      },
    ],
    [
      "ADD --keep-git-dir --checksum=ab git@h.test:r#v1:docs /",
      {
        sources: [
          {
            ...git,
            remote: "git@h.test:r",
            ref: "v1",
            subdir: "docs",
            checksum: "ab",
            keepGitDir: true,
          },
        ],
      },
    ],
    [
      "ADD https://h.test/r.git?branch=b /",
      { sources: [{ ...git, remote: "https://h.test/r.git", ref: "refs/heads/b" }] },
    ],
    ["USER u\nWORKDIR /a b/", { kind: "mkdir", path: "/a b", user: "u" }],
    ["WORKDIR /", { kind: "config" }],
  ] as const) {
    it(`follows ${JSON.stringify(given)}`, async () =>
      assertFields((await targetOf(given)).steps.at(-1)?.action, want));
  }

  it("has proxies apart, in both cases, unless they are declared", async () => {
    const { steps } = await targetOf("ARG NO_PROXY\nRUN a", {
      buildArgs: { http_proxy: "p", NO_PROXY: "n" },
    });
    assertFields(steps.at(-1)?.action, {
      env: ["PATH=/bin", "NO_PROXY=n"],
      proxyEnv: ["HTTP_PROXY=p", "http_proxy=p", "no_proxy=n"],
    });
  });
});

describe("the history of a stage", () => {
  it("has an entry for each step, and no password of a URL", async () => {
    const text =
      'ARG A=1\nENV B="$A"\nWORKDIR w\nRUN a\nADD --chown=$A https://u:p@h.test/f .\nEXPOSE 80\nCMD c';
    const { steps } = await targetOf(text);
    assert.deepEqual(
      steps.map(({ history }) => [history.created_by, history.empty_layer]),
      [
        ["ARG A=1", true],
        ['ENV B="$A"', true],
        ["WORKDIR /w", undefined],
        ["RUN |1 A=1 /bin/sh -c a # buildkit", undefined],
        ["ADD --chown=1 https://h.test/f . # buildkit", undefined],
        ["EXPOSE [80/tcp]", true],
        ['CMD ["/bin/sh" "-c" "c"]', true],
      ],
    );
  });
});
