import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { showingBuilds } from "../../../src/cli/build/build-output.ts";
import { openProject } from "../../../src/cli/project/open-project.ts";
import type { Session } from "../../../src/cli/session.ts";
import { ApiClient, type CallOptions } from "../../../src/client/connection/client.ts";
import { ApiError } from "../../../src/client/routes/api-error.ts";
import { withToolService } from "../../../src/operations/deploy/run-tool.ts";
import { tempFolder } from "../../support/folders.ts";

describe("running a service of an inactive profile", () => {
  const configBefore = process.env["DOCKER_CONFIG"];
  const folder = tempFolder("tool");

  before(() => {
    process.env["DOCKER_CONFIG"] = folder;
    const auths = { "images.test": { auth: btoa("user:password") } };
    writeFileSync(join(folder, "config.json"), JSON.stringify({ auths }));
    writeFileSync(
      join(folder, "compose.yaml"),
      "services: {tool: {image: images.test/tool, profiles: [tools]}}",
    );
  });

  after(() => {
    if (configBefore === undefined) delete process.env["DOCKER_CONFIG"];
    else process.env["DOCKER_CONFIG"] = configBefore;
  });

  it("sends the registry credentials only when asked", async () => {
    const sent: boolean[] = [];
    const client = {
      get: (path: string) =>
        /^\/(services|stacks)\//.test(path) && !path.endsWith("/releases")
          ? Promise.reject(new ApiError(404, path))
          : Promise.resolve([]),
      post: (path: string, { headers = {} }: CallOptions) => {
        if (path === "/services/create") sent.push("X-Registry-Auth" in headers);
        return Promise.resolve({});
      },
      delete: () => Promise.resolve(),
    };
    const session = {
      client: Object.assign(new ApiClient("unix:///unused"), client),
      now: () => 0,
      interrupted: new AbortController().signal,
    } as unknown as Session;
    for (const flags of [{}, { withRegistryAuth: true }])
      await withToolService(
        showingBuilds(session),
        await openProject({ projectDirectory: folder }),
        "tool",
        flags,
        () => Promise.resolve(),
      );
    assert.deepEqual(sent, [false, true]);
  });
});
