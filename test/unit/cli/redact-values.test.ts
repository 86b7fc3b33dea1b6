import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import { redactCompose, redactDiff } from "../../../src/cli/output/redact-values.ts";
import { configText } from "../../../src/project/export/print-config.ts";
import { compareSpecs } from "../../../src/project/plan/compare-specs.ts";
import { changeLines, newServiceLines } from "../../../src/project/plan/print-diff.ts";
import { serviceSpecOf } from "../../../src/project/specs/stack-service.ts";
import { read } from "../project/helpers.ts";

const compose = `
services:
  test:
    image: shown
    environment: { A: $P, "odd.Args]: x": $P }
    command: [serve, $P]
    entrypoint: [$P]
    healthcheck: { test: "ping $P" }
    labels: { auth: $P }
    logging: { driver: syslog, options: { token: $P } }
    networks: { default: { driver_opts: { key: $P } } }
    volumes: ["share:/my share.d"]
    deploy: { labels: { auth: $P, skep.routes: "a.example.com:80" } }
volumes:
  share: { driver_opts: { type: cifs, o: "password=$P" } }
configs:
  settings: { content: "password $P" }
`;

function deployed(P: string) {
  const { model, errors } = read(compose, { environment: { P } });
  assert.deepEqual(errors, []);
  const ids = { secrets: new Map(), configs: new Map() };
  return { model, spec: serviceSpecOf("s", must(model.services[0], "a service"), model, ids) };
}

describe("passwords", () => {
  for (const password of [
    "hunter2",
    'hunter2.Args: "x',
    "hunter2.Env[a]: [",
    "hunter2].volume.labels.skep.a: [",
    "a\nhunter2\u2028hunter2",
  ]) {
    it(`such as ${JSON.stringify(password)} are shown only on request`, () => {
      const { model, spec } = deployed(password);
      const changes = compareSpecs(deployed("hunter1").spec, spec, () => undefined);
      const diff = [...newServiceLines(spec), ...changeLines(changes, "")].join("\n");
      assert.match(redactDiff(diff, {}), /^~ environment\.A: \(hidden\)$/m);
      for (const [show, text] of [
        [redactDiff, diff],
        [redactCompose, configText(model)],
      ] as const) {
        assert.doesNotMatch(show(text, {}), /hunter/);
        assert.match(show(text, {}), /^(?=.*a\.example\.com:80)(?=.*shown)/s);
        assert.match(show(text, { showValues: true }), /hunter2/);
      }
    });
  }

  for (const line of ["P hunter2", "P=a$hunter2", "P=it's-hunter2"]) {
    it(`are not quoted in the message about ${line}`, () => {
      const { errors, warnings } = read("services: { a: { image: i, command: run $P } }", {
        files: { "/p/.env": line },
      });
      assert.notEqual(errors.length + warnings.length, 0);
      assert.doesNotMatch([...errors, ...warnings].join(), /hunter/);
    });
  }
});
