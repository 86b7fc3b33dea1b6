import assert from "node:assert/strict";
import type { ServiceJson } from "../../../../src/api/wire/service.ts";
import { actionOf, subjectOf } from "../../../../src/rest/access/audit-texts.ts";
import { empty } from "../../../../src/rest/http/reply.ts";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { GuardedApi } from "./guarded-api.ts";

describe("a line of the audit log", () => {
  it("has a service's name and image whatever the query says", async () => {
    const daemon = await ControlDaemon.start();
    try {
      const api = new GuardedApi(daemon, "");
      const spec = (Image: string) => ({ Name: "web", TaskTemplate: { ContainerSpec: { Image } } });
      async function update(query: string, image: string): Promise<void> {
        const { Version } = await api.allowed<ServiceJson>("root", "GET /services/web");
        await api.allowed(
          "root",
          `POST /services/web/update?version=${Version.Index}&${query}`,
          spec(image),
        );
      }
      await api.allowed("root", "POST /services/create?rollback=previous", spec("a:1"));
      await update("rollback=none&rollback=previous", "a:2");
      await update("rollback=previous", "ignored:1");
      assert.deepEqual(
        api.entries.map(({ name, image }) => `${name} ${image}`),
        ["web a:1", "web a:2", `web a:1@sha256:${"a".repeat(64)}`],
      );
    } finally {
      await daemon.stop();
    }
  });

  for (const [name, query, want] of [
    ["a long value", `name=${"x".repeat(9999)}&force=1`, `name=${"x".repeat(500)}…&force=1`],
    ["repetitions", `${"name=a&".repeat(999)}force=1&t=a&t=b`, "name=a&force=1&t=a&t=b"],
    ["invented parameters", "rotateX=1&force=1", "force=1"],
    [
      "a value that looks like a parameter",
      "name=a%26force%3D0&force=1",
      "name=a%26force=0&force=1",
    ],
  ]) {
    it(`shows the parameters that count, despite ${name}`, () => {
      const request = { method: "POST", path: "/p", query: new URLSearchParams(query) };
      assert.equal(actionOf(request), `POST /p?${want}`);
    });
  }

  it("is not misled by fields that the route ignores", () => {
    const route = {
      method: "POST",
      pattern: "/containers/create",
      handler: async () => empty(200),
    };
    const body = { Name: "other", Image: "a:1", Mode: 1, TaskTemplate: { ContainerSpec: {} } };
    const subject = subjectOf(route, new URLSearchParams("name=web"), body);
    assert.deepEqual(subject, { name: "web", image: "a:1" });
  });
});
