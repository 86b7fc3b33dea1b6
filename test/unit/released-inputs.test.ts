import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { validateServiceSpec } from "../../src/model/validate/service.ts";
import { readStack } from "../../src/project/semantics/read-stack.ts";
import { serviceSpecOf } from "../../src/project/specs/stack-service.ts";
import { readServiceSpec } from "../../src/rest/translate/services/service-spec.ts";
import { releases } from "../support/released/released-build.ts";
import { releasedFolder } from "../support/testdata.ts";
import { fieldsOf, read } from "./project/helpers.ts";

const readOf = (commit: string) =>
  read(readFileSync(join(releasedFolder, commit, "stack.yml"), "utf8"));

describe("files that released versions have deployed", () => {
  for (const [version, commit] of Object.entries(releases)) {
    it(`are still accepted: ${version}`, () => {
      const { model, errors } = readOf(commit);
      assert.deepEqual(errors, []);
      const ids = { secrets: new Map(), configs: new Map() };
      for (const service of model.services)
        validateServiceSpec(readServiceSpec(serviceSpecOf("s", service, model, ids)));
    });
  }

  it("get the addresses that were meant, or else a warning", () => {
    const result = readOf(releases["0.1.0"]);
    const addresses = fieldsOf(result, "addresses").ports?.map(({ host_ip }) => host_ip);
    assert.deepEqual(addresses, ["127.0.0.1", "127.0.0.10", undefined, undefined]);
    assert.equal(result.warnings.filter((text) => text.includes("host_ip is ignored")).length, 2);
  });

  const rows = [
    ["ports: [{ host_ip: localhost, target: 1 }], x-routes: [/api], x-access-log: json", /^$/],
    ["ports: [{ host_ip: localhots, target: 1 }]", /host_ip must be an address or a subnet/],
    ['x-routes: ["a.example.com:80,htp=serve"]', /htp/],
  ] as const;
  for (const [keys, want] of rows) {
    it(`do not make skep deploy pass over mistakes: ${keys}`, () => {
      const sources = [{ file: "f", text: `services: { a: { image: i, ${keys} } }` }];
      const nothing = () => undefined;
      const { problems } = readStack(sources, "/p", nothing, { readBytes: nothing }, "up");
      problems.refuseDropped();
      assert.match(problems.errors.map(({ message }) => message).join(), want);
    });
  }

  it("do not keep variables out of x-routes", () => {
    const text = 'services: { a: { image: i, x-routes: ["$HOST:80"] } }';
    const result = read(text, { environment: { HOST: "a.example.com" } });
    assert.deepEqual(fieldsOf(result, "a")["x-routes"], ["a.example.com:80"]);
  });
});
