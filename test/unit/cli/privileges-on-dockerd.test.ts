import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { specOfFlags } from "../../../src/cli/service/create-spec.ts";
import { checkDaemonHasFlags } from "../../../src/cli/service/privilege-flags.ts";
import { ApiClient } from "../../../src/client/connection/client.ts";
import { withholdPrivileges } from "../../../src/operations/plan/withhold.ts";
import { privilegeSettingsOf } from "../../../src/project/values/privilege-settings.ts";

describe("dockerd, which has no privileges of services,", () => {
  const server = createServer((request, response) => {
    response.writeHead(request.url === "/_ping" ? 200 : 404, { Connection: "close" }).end("{}");
  });
  let client: ApiClient;

  before(async () => {
    await once(server.listen(0, "127.0.0.1"), "listening");
    client = new ApiClient(`tcp://127.0.0.1:${(server.address() as AddressInfo).port}`);
  });
  after(() => server.close());

  it("is not sent labels that it would ignore", async () => {
    await assert.rejects(
      checkDaemonHasFlags(client, { deviceAdd: ["/dev/a"] }),
      /is not Skep's, and would ignore the devices/,
    );
    await checkDaemonHasFlags(client, { privileged: false });
  });

  it("gets a stack without them, and the user a warning", async () => {
    const spec = specOfFlags("x", [], {
      name: "a",
      pid: "host",
      securityOpt: ["no-new-privileges"],
    });
    const warnings = await withholdPrivileges(client, [spec]);
    assert.match(warnings.join("\n"), /^service a: pid is ignored: .*\n.*security_opt is ignored/);
    assert.deepEqual(privilegeSettingsOf(spec.TaskTemplate.ContainerSpec), {});
  });
});
