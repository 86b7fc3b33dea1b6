import assert from "node:assert/strict";
import { ApiClient } from "../../../src/client/connection/client.ts";
import { ApiError } from "../../../src/client/routes/api-error.ts";
import { Router } from "../../../src/rest/http/router.ts";
import { allRoutes } from "../../../src/rest/routes/all-routes.ts";
import { ControlDaemon } from "../../support/cluster/control-daemon.ts";

describe("the typed client", () => {
  it("has a route of the daemon for each method, and no two methods for one", () => {
    const router = new Router(allRoutes);
    const stream = (method: string, path: string) =>
      router.find(method, path)?.route ?? assert.fail(`${method} ${path}`);
    const by = (method: string) => (path: string) => stream(method, path);
    const client = Object.assign(
      new ApiClient("unix:///unused"),
      { stream, get: by("GET") },
      { post: by("POST"), delete: by("DELETE") },
    );
    const methods = Object.values(client).filter(Boolean).flatMap(Object.values);
    assert.ok(methods.length > 100);
    assert.equal(new Set(methods.map((call) => call("a/b", "1"))).size, methods.length);
  });

  it("gets reasons from the daemon, and reads the text only without one", async () => {
    assert.equal(new ApiError(400, "it is in use").reason, "in-use");
    assert.equal(new ApiError(404, "it is in use", "no-volume").reason, "no-volume");
    const daemon = await ControlDaemon.start();
    try {
      // The name makes the text look like that of an unknown filter.
      const call = new ApiClient(daemon.address).clusterVolumes.inspect("invalid filter");
      await assert.rejects(call, { status: 404, reason: "no-volume" });
    } finally {
      await daemon.stop();
    }
  });
});
