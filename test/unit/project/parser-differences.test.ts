// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the variables of compose files look like this
import assert from "node:assert/strict";
import type { ServiceSpecJson } from "../../../src/api/wire/service.ts";
import { type Problem, problemLine } from "../../../src/project/problems.ts";
import { noContext } from "../../../src/project/semantics/draft.ts";
import { readStack } from "../../../src/project/semantics/read-stack.ts";

type Given = Partial<Record<".env" | "a.env" | "b.env" | "keys", string>>;

describe("values that stack deploy reads differently", () => {
  const keys = "environment: { V: 'x/${W}' }";
  const table: { given: Given; former: string; want: string; names?: string; stays?: RegExp }[] = [
    { given: { "b.env": "V=#fff" }, former: "", want: "#fff" },
    { given: { "b.env": 'V="\\d+"' }, former: "d+", want: "\\d+" },
    { given: { "b.env": "V='it\\'s'" }, former: "'it\\'s'", want: "it's" },
    { given: { "b.env": "V=u:${NONE}@" }, former: "u:${NONE}@", want: "u:@" },
    { given: { "a.env": "P=pw", "b.env": "V=u:$P" }, former: "u:$P", want: "u:pw" },
    { given: { ".env": "W=#fff", keys }, former: "x/", want: "x/#fff", names: "/p/.env:1:1: W " },
    { given: { "b.env": "V=pw1$ss" }, former: "pw1$ss", want: "pw1", stays: /single quotes/ },
    { given: { "b.env": "V= # none" }, former: "", want: "# none", stays: /move the comment/ },
    { given: { "b.env": 'V="x1" y' }, former: '"x1" y', want: "x1", stays: /one pair of quotes/ },
    {
      given: { ".env": "P=dev", "b.env": "P=prod\nV=u:$P" },
      former: "u:prod",
      want: "u:dev",
      names: "/p/b.env:2:1: V ",
      stays: /not from line 1/,
    },
    {
      given: { ".env": "P=pw1$ss\nW=$P", keys },
      former: "x/pw1$ss",
      want: "x/pw1",
      names: "/p/.env:2:1: W ",
      stays: /single quotes/,
    },
    {
      given: { keys: "environment: { V: '${H:-$2y$05$abc}' }" },
      former: "$2y$05$abc",
      want: "$2y$05",
      names: "compose.yaml:5:23: the text with H ",
      stays: /write \$\$/,
    },
  ];
  for (const { given, former, want, names = "/p/b.env:1:1: V ", stays } of table) {
    it(`${stays ? "stay" : "are named"} while they run: ${JSON.stringify(given)}`, () => {
      const { value, errors, warnings } = read(given, `V=${former}`);
      assert.deepEqual([value, errors, warnings.length], [stays ? former : want, [], 1]);
      const [line = ""] = warnings;
      assert.ok(line.startsWith(names) && !line.includes(want), line);
      if (stays) assert.match(line, stays);
      const silent = { value: want, errors: [], warnings: [] };
      assert.deepEqual(read(given, `V=${want}`), silent);
      assert.deepEqual(read(given), silent);
      assert.deepEqual(read(given, `V=${former}`, "deploy"), { ...silent, value: former });
    });
  }

  it("are not named if nothing uses them", () => {
    const given = {
      ".env": "U=#f",
      "a.env": "V=#f\nW=#f",
      "b.env": "V=1",
      keys: "environment: [W=1]",
    };
    assert.deepEqual(read(given, "V=1"), { value: "1", errors: [], warnings: [] });
  });

  it("are named if the new value is only by chance a part of a spec", () => {
    assert.match(read({ ".env": "W=#f", keys }, "OTHER=#fff").warnings.join(), /W is read as/);
  });

  it("do not take a name with a colon from a service", () => {
    const { warnings } = read({ "b.env": "Log:Level=1" }, "Log:Level=1");
    assert.match(warnings.join(), /Log:Level keeps .* format: raw/);
  });

  it("do not shorten a secret, which no spec shows", () => {
    const given = { ".env": "W=p$ss", keys: "secrets: [s]\nsecrets: { s: { environment: W } }" };
    assert.match(read(given, "V=1").warnings.join(), /W keeps/);
    assert.match(read(given).errors.join(), /W is read as .* single quotes/);
  });
});

function read(given: Given, running?: string, purpose: "up" | "deploy" = "up") {
  const text = `services:\n  web:\n    image: web\n    env_file: [a.env, b.env]\n    ${given.keys ?? ""}`;
  const readBytes = (path: string) => Buffer.from(given[path.slice(3) as keyof Given] ?? "");
  const spec = { Name: "p_web", TaskTemplate: { ContainerSpec: { Image: "web", Env: [running] } } };
  const deployedSpecs = running ? [spec as unknown as ServiceSpecJson] : [];
  const context = { ...noContext, stack: "p", deployedSpecs };
  const sources = [{ file: "compose.yaml", text }];
  const { model, problems } = readStack(
    sources,
    "/p",
    () => undefined,
    { readBytes },
    purpose,
    context,
  );
  const isCorrection = ({ message }: Problem) => message.includes("the rules of stack deploy");
  return {
    value: model.services[0]?.fields.environment?.["V"],
    errors: problems.errors.map(problemLine),
    warnings: problems.warnings.filter(isCorrection).map(problemLine),
  };
}
