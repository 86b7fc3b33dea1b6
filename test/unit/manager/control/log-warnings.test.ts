import assert from "node:assert/strict";
import { logWarnings } from "../../../../src/manager/control/log-warnings.ts";
import { aServiceSpec } from "../../../support/fakes/builders.ts";

describe("warnings about shipping logs", () => {
  for (const [name, source, want] of [
    ["gelf", "data", /log driver gelf.*--log-collector/],
    ["syslog", "/var/lib/docker/containers-old", /^$/],
    ["", "/var/lib/docker/containers", /no logs of Skep.*--log-collector/],
    ["none", "/var/lib//docker/containers/", /no logs of Skep/],
  ] as const) {
    it(`for the driver "${name}" and a mount of ${source}`, () => {
      const task = { logDriver: { name }, container: { mounts: [{ source, target: "/m" }] } };
      assert.match(logWarnings(aServiceSpec({ task })).join(), want);
    });
  }
});
