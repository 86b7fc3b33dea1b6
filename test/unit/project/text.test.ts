// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the variables of compose files look like this
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { parseDotenv } from "../../../src/api/syntax/variables/dotenv.ts";
import { substitute } from "../../../src/api/syntax/variables/substitute.ts";
import { formatDuration } from "../../../src/base/duration.ts";
import { parseShortPort } from "../../../src/project/load/short-ports.ts";
import { parseShortVolume } from "../../../src/project/load/short-volumes.ts";
import { shellWords } from "../../../src/project/values/shell-words.ts";
import { parseDuration } from "../../../src/project/values/values.ts";

describe("variables in compose files", () => {
  const variables = (name: string): string | undefined =>
    ({ SET: "value", EMPTY: "", OTHER: "o" })[name];
  const table: { given: string; want: string | RegExp }[] = [
    { given: "plain", want: "plain" },
    { given: "$SET and ${SET}", want: "value and value" },
    { given: "$$SET $${SET}", want: "$SET ${SET}" },
    { given: "${NONE}", want: "" },
    { given: "${NONE-d} ${NONE:-d}", want: "d d" },
    { given: "${EMPTY-d} ${EMPTY:-d}", want: " d" },
    { given: "${SET-d} ${SET:-d}", want: "value value" },
    { given: "${NONE+w}${NONE:+w}${EMPTY+a}${EMPTY:+b}${SET+c}${SET:+d}", want: "acd" },
    { given: "${NONE:-${OTHER}}", want: "o" },
    { given: "${NONE:-a${NONE2:-b${SET}}c}", want: "abvaluec" },
    { given: "${NONE:-}", want: "" },
    { given: "${NONE:-a$$b}", want: "a$b" },
    { given: "u:${NONE:-$2y$05$1abc}", want: "u:$2y$05$1abc" },
    { given: "${NONE-$2y$05$SET/x.$$}", want: "$2y$05$SET/x.$$" },
    { given: "${NONE:-$apr1$salt$Hash/x}", want: "$apr1$salt$Hash/x" },
    { given: "${NONE:-${NONE2:-$6$x}} ${NONE:-^a$}", want: "$6$x ^a$" },
    { given: "${SET:-$2y$05$1abc} ${NONE:-$OTHER}", want: "value o" },
    { given: "${NONE:?costs 5$}", want: /missing a value: costs 5\$$/ },
    { given: "${SET?no}", want: "value" },
    { given: "${EMPTY?no}", want: "" },
    { given: "${NONE?give it}", want: /required variable NONE is missing a value: give it$/ },
    { given: "${EMPTY:?give it}", want: /required variable EMPTY is missing a value: give it$/ },
    { given: "${NONE:?}", want: /required variable NONE is missing a value$/ },
    { given: "${SET:-${NONE?never asked}}", want: "value" },
    { given: "${NONE?because ${SET}}", want: /: because value$/ },
    { given: "${SET", want: /not a valid variable/ },
    { given: "${NONE:-a", want: /has no closing \}/ },
    { given: "${1A}", want: /not a valid variable/ },
    { given: "costs 5$", want: /not a valid variable/ },
    { given: "${SET!x}", want: /not a valid variable/ },
  ];
  for (const { given, want } of table) {
    it(JSON.stringify(given), () => {
      if (typeof want === "string") assert.equal(substitute(given, variables), want);
      else assert.throws(() => substitute(given, variables), want);
    });
  }

  it("reports unset variables, except those with defaults", () => {
    const unset: string[] = [];
    substitute(
      "$A ${B} ${C-1} ${D+$E} ${F-$G}",
      () => undefined,
      (name) => {
        unset.push(name);
        return "";
      },
    );
    assert.deepEqual(unset, ["A", "B", "G"]);
  });

  it("keeps any text with doubled dollar signs", async () => {
    await fc.assert(
      fc.property(fc.string(), (text) => {
        assert.equal(
          substitute(text.replaceAll("$", "$$$$"), () => undefined),
          text,
        );
      }),
    );
  });
});

describe("env files", () => {
  const text = [
    "# comment",
    "A=1",
    "export B = two words # comment",
    "C='single $A # kept'",
    'D="double $A\\n${B}" # comment',
    "E=",
    "F",
    "G=a#b",
    'H="over',
    'two lines"',
    "I=${A}${OUTER}",
    "",
    "J.K-L=1",
    'M="say \\"hi\\" \\$A"',
  ].join("\n");

  it("are parsed according to the Compose specification", () => {
    const { assignments, problems } = parseDotenv(text, (name) =>
      name === "OUTER" ? "outer" : undefined,
    );
    assert.deepEqual(problems, []);
    assert.deepEqual(
      assignments.map(({ name, value }) => [name, value]),
      [
        ["A", "1"],
        ["B", "two words"],
        ["C", "single $A # kept"],
        ["D", "double 1\ntwo words"],
        ["E", ""],
        ["F", undefined],
        ["G", "a#b"],
        ["H", "over\ntwo lines"],
        ["I", "1outer"],
        ["J.K-L", "1"],
        ["M", 'say "hi" $A'],
      ],
    );
  });

  it("report invalid lines", () => {
    const { problems } = parseDotenv("A=1\n=x\nB=2\n$$$\nC=${", () => undefined);
    assert.deepEqual(
      problems.map(({ line }) => line),
      [2, 4],
    );
  });

  for (const [name, end] of [
    ["Windows", "\r\n"],
    ["old", "\r"],
  ] as const) {
    it(`are read with ${name} line ends`, () => {
      const { assignments } = parseDotenv(`A=1${end}B=2${end}`, () => undefined);
      assert.deepEqual(
        assignments.map(({ name, value, line }) => `${line}: ${name}=${value}`),
        ["1: A=1", "2: B=2"],
      );
    });
  }

  const dollars: { given: string; want: string; warns: RegExp }[] = [
    {
      given: "p$ss#word",
      want: "p$ss#word",
      warns: /no variable is set for a \$name in this value, so the text stays unchanged/,
    },
    { given: "$apr1$x$SET", want: "$apr1$xset", warns: /for a \$name in this value, so the text/ },
    { given: '"a${NONE}\\t"', want: "a${NONE}\t", warns: /for \$\{NONE\}/ },
    { given: "cost ${5", want: "cost ${5", warns: /begins no variable/ },
    { given: "a$$b", want: "a$b", warns: /\$\$ is read as one \$; put the value in single quotes/ },
  ];
  for (const { given, want, warns } of dollars) {
    it(`keep the dollar signs of ${given} and warn`, () => {
      const text = `A=1\nPASSWORD=${given}\n`;
      const read = parseDotenv(text, (name) => (name === "SET" ? "set" : undefined));
      assert.equal(read.assignments[1]?.value, want);
      assert.deepEqual(read.problems, []);
      assert.equal(read.warnings.length, 1);
      assert.equal(read.warnings[0]?.line, 2);
      assert.match(read.warnings[0]?.message ?? "", warns);
    });
  }

  it("do not warn of dollar signs in single quotes or after a backslash", () => {
    const { assignments, warnings } = parseDotenv(`A='p$ss$$'\nB="p\\$ss"`, () => undefined);
    assert.deepEqual(
      assignments.map(({ value }) => value),
      ["p$ss$$", "p$ss"],
    );
    assert.deepEqual(warnings, []);
  });

  it("report a missing required variable", () => {
    const { problems } = parseDotenv("A=${B?give it}", () => undefined);
    assert.match(problems[0]?.message ?? "", /required variable B is missing a value: give it/);
  });

  it("are parsed in linear time", function () {
    this.timeout(60_000);
    const lines = Array.from({ length: 200_000 }, (_, at) => `A${at}=x\n`).join("");
    assert.equal(parseDotenv(lines, () => undefined).assignments.length, 200_000);
  });

  it("never throw", async () => {
    await fc.assert(fc.property(fc.string(), (any) => void parseDotenv(any, () => undefined)));
  });
});

describe("shell words", () => {
  const table: { given: string; want: string[] | undefined }[] = [
    { given: "", want: [] },
    { given: "  a  b\tc\n", want: ["a", "b", "c"] },
    { given: `sh -c "echo 'a  b'"`, want: ["sh", "-c", "echo 'a  b'"] },
    { given: `'a "b" \\c' d`, want: [`a "b" \\c`, "d"] },
    { given: `a\\ b "c\\"d" "e\\f"`, want: ["a b", `c"d`, "e\\f"] },
    { given: `x""y '' ""`, want: ["xy", "", ""] },
    { given: `--a="b c"`, want: ["--a=b c"] },
    { given: `"open`, want: undefined },
    { given: `it's`, want: undefined },
    { given: "paint #fff", want: ["paint", "#fff"] },
    { given: `a # it's old\nb '#c' d#e #f`, want: ["a", "b", "#c", "d#e"] },
    { given: `# fine\n"open`, want: undefined },
  ];
  for (const { given, want } of table) {
    it(JSON.stringify(given), () => assert.deepEqual(shellWords(given), want));
  }

  it("keep quoted words", async () => {
    const quoted = (word: string): string => `'${word.replaceAll("'", `'\\''`)}'`;
    await fc.assert(
      fc.property(fc.array(fc.string()), (words) => {
        assert.deepEqual(shellWords(words.map(quoted).join(" ")), words);
      }),
    );
  });
});

describe("durations", () => {
  const table: [text: string, want: string][] = [
    ["0", "0s"],
    ["90s", "1m30s"],
    ["1500ms", "1.5s"],
    ["1m", "1m0s"],
    ["1h", "1h0m0s"],
    ["2h3s", "2h0m3s"],
    ["20us", "20µs"],
    ["5ns", "5ns"],
    ["250ms", "250ms"],
  ];
  for (const [text, want] of table) {
    it(text, () => assert.equal(formatDuration(parseDuration("x", text)), want));
  }

  it("are the same after formatting and parsing", async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 0, max: 1e15 }), (nanos) => {
        assert.equal(parseDuration("x", formatDuration(nanos)), nanos);
      }),
    );
  });
});

describe("short ports", () => {
  const table: { given: string; want: string | RegExp }[] = [
    { given: "80", want: ">80/tcp" },
    { given: "8080:80", want: "8080>80/tcp" },
    { given: "53:53/udp", want: "53>53/udp" },
    { given: "53:53/UDP", want: "53>53/udp" },
    { given: "3000-3002", want: ">3000/tcp >3001/tcp >3002/tcp" },
    { given: "90-91:80-81", want: "90>80/tcp 91>81/tcp" },
    { given: "90-91:80", want: "90>80/tcp 91>80/tcp" },
    { given: "127.0.0.1:81:82", want: "127.0.0.1 81>82/tcp" },
    { given: "127.0.0.1::82", want: "127.0.0.1 >82/tcp" },
    { given: "[::1]:81:82", want: "::1 81>82/tcp" },
    { given: "", want: /must be/ },
    { given: "x", want: /must be/ },
    { given: "1:2:3:4", want: /must be/ },
    { given: "80/icmp", want: /tcp, udp or sctp/ },
    { given: "70000:80", want: /1 to 65535/ },
    { given: "80:0", want: /1 to 65535/ },
    { given: "90-91:80-83", want: /same length/ },
    { given: "91-90:80", want: /must not end before/ },
  ];
  for (const { given, want } of table) {
    it(JSON.stringify(given), () => {
      const ports = parseShortPort(given);
      const shown =
        typeof ports === "string"
          ? ports
          : ports
              .map(({ host_ip, published, target, protocol }) =>
                [
                  ...(host_ip === undefined ? [] : [host_ip]),
                  `${published ?? ""}>${target}/${protocol}`,
                ].join(" "),
              )
              .join(" ");
      if (typeof want === "string") assert.equal(shown, want);
      else assert.match(typeof ports === "string" ? ports : "no error", want);
    });
  }
});

describe("short volumes", () => {
  const table: { given: string; want: object | RegExp }[] = [
    { given: "/data", want: { type: "volume", target: "/data" } },
    { given: "a:/b", want: { type: "volume", source: "a", target: "/b" } },
    { given: "a:/b:ro", want: { type: "volume", source: "a", target: "/b", read_only: true } },
    { given: "./a:/b", want: { type: "bind", source: "./a", target: "/b" } },
    { given: "~/a:/b:rw,z", want: { type: "bind", source: "~/a", target: "/b" } },
    {
      given: "/a:/b:ro,rslave",
      want: {
        type: "bind",
        source: "/a",
        target: "/b",
        read_only: true,
        bind: { propagation: "rslave" },
      },
    },
    {
      given: "a:/b:nocopy",
      want: { type: "volume", source: "a", target: "/b", volume: { nocopy: true } },
    },
    { given: "", want: /must be \[source:\]target/ },
    { given: "data", want: /must be absolute/ },
    { given: "a:b", want: /must be absolute/ },
    { given: "a:/b:ro:x", want: /must be \[source:\]target/ },
    { given: "a:/b:readonly", want: /"readonly" is not a mount option/ },
  ];
  for (const { given, want } of table) {
    it(JSON.stringify(given), () => {
      const volume = parseShortVolume(given);
      if (want instanceof RegExp) assert.match(String(volume), want);
      else assert.deepEqual(volume, want);
    });
  }
});
