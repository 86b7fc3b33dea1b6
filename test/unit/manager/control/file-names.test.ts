import assert from "node:assert/strict";
import type { DryRunResponseJson } from "../../../../src/api/wire/dry-run.ts";
import type { SecretJson } from "../../../../src/api/wire/secret.ts";
import type { ServiceJson } from "../../../../src/api/wire/service.ts";
import { exportStack } from "../../../../src/project/export/export-stack.ts";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { aService, aServiceSpec, aTaskSpec } from "../../../support/fakes/builders.ts";
import { GuardedApi } from "../../rest/access/guarded-api.ts";

describe("the name and the id in a reference to a secret or config", () => {
  let daemon: ControlDaemon;
  let api: GuardedApi;
  const create = async (list: string, Name: string) =>
    (await api.allowed<{ ID: string }>("root", `POST /${list}/create`, { Name, Data: "eA==" })).ID;
  const get = (name: string) => api.allowed<ServiceJson>("root", `GET /services/${name}`);

  before(async () => {
    daemon = await ControlDaemon.start();
    api = new GuardedApi(daemon, "");
  });
  after(() => daemon.stop());

  for (const kind of ["Secret", "Config"]) {
    it(`must be those of one ${kind.toLowerCase()}`, async () => {
      const id = await create(`${kind.toLowerCase()}s`, "own");
      const spec = (name: string) => {
        const reference = { [`${kind}ID`]: id, [`${kind}Name`]: name, File: { Name: "f" } };
        return {
          Name: kind,
          TaskTemplate: { ContainerSpec: { Image: "a", [`${kind}s`]: [reference] } },
        };
      };
      const refusal = /other.*: its id \w+ is that of the \w+ own/;
      assert.match(
        (await api.call("root", "POST /services/create", spec("other"))).text(),
        refusal,
      );
      const preview = await api.allowed<DryRunResponseJson>("root", "POST /services/dry-run", {
        Services: [spec("other")],
      });
      assert.match(preview.Services[0]?.Refusal ?? "", refusal);
      await api.allowed("root", "POST /services/create", spec("own"));
      const update = `POST /services/${kind}/update?version=${(await get(kind)).Version.Index}`;
      assert.match((await api.call("root", update, spec("other"))).text(), refusal);
    });
  }

  it("may differ in a stored spec, whose compose file names the secret that it really has", async () => {
    const secretId = await create("secrets", "real");
    const secrets = [{ secretId, secretName: "other", file: { name: "f" } }];
    const task = aTaskSpec({ container: { image: "a", secrets } });
    const spec = aServiceSpec({ annotations: { name: "old" }, task });
    daemon.memory.seed("service", aService({ id: "old", spec }));
    for (const command of ["scale -d old=3", "update -d --force old", "rollback -d old"]) {
      const { exitCode, output } = await daemon.skep("service", ...command.split(" "));
      assert.equal(exitCode, 0, output);
    }
    const stored = await api.allowed<SecretJson[]>("root", "GET /secrets");
    const file = exportStack("s", { services: [await get("old")], networks: [], secrets: stored });
    assert.match(file, /name: real/);
    assert.doesNotMatch(file, /other/);
  });
});
