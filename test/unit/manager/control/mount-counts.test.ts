import assert from "node:assert/strict";
import type { DryRunResponseJson } from "../../../../src/api/wire/dry-run.ts";
import { checkMountCounts } from "../../../../src/model/validate/mount-counts.ts";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { aService, aServiceSpec, aTaskSpec } from "../../../support/fakes/builders.ts";
import { GuardedApi } from "../../rest/access/guarded-api.ts";

const paths = (length: number) => Array.from({ length }, (_, n) => `/m${n}`);
const specOf = (container: object) =>
  aServiceSpec({
    annotations: { name: "old" },
    task: aTaskSpec({ container: { image: "a", ...container } }),
  });

describe("the number of a service's mounts", () => {
  let daemon: ControlDaemon;
  let api: GuardedApi;

  before(async () => {
    daemon = await ControlDaemon.start();
    api = new GuardedApi(daemon, "");
  });
  after(() => daemon.stop());

  it("has a limit, also in a preview", async () => {
    const spec = (count: number) => {
      const Mounts = paths(count).map((Target, n) => ({ Type: "volume", Source: `v${n}`, Target }));
      return { Name: "web", TaskTemplate: { ContainerSpec: { Image: "a", Mounts } } };
    };
    const refusal = /service web has 501 mounts, and the limit is 500; mount a parent folder/;
    assert.match((await api.call("root", "POST /services/create", spec(501))).text(), refusal);
    const preview = await api.allowed<DryRunResponseJson>("root", "POST /services/dry-run", {
      Services: [spec(501)],
    });
    assert.match(preview.Services[0]?.Refusal ?? "", refusal);
    await api.allowed("root", "POST /services/create", spec(500));
  });

  it("may stay above the limit in a stored service, but not grow", async () => {
    const spec = specOf({ mounts: paths(600).map((target) => ({ type: "TMPFS", target })) });
    daemon.memory.seed("service", aService({ id: "old", spec }));
    const service = (command: string) => daemon.skep("service", ...command.split(" "));
    for (const command of ["scale -d old=3", "update -d --mount-rm /m0 old", "rollback -d old"]) {
      const { exitCode, output } = await service(command);
      assert.equal(exitCode, 0, output);
    }
    const { output } = await service("update -d --mount-add type=tmpfs,target=/more old");
    assert.match(output, /service old has 601 mounts/);
  });

  for (const kind of ["secrets", "configs"]) {
    it(`has a limit for ${kind}`, () => {
      const spec = (count: number) => specOf({ [kind]: paths(count).map(() => ({})) });
      checkMountCounts(spec(1000), undefined);
      assert.throws(() => checkMountCounts(spec(1001), undefined), new RegExp(`1001 ${kind}`));
    });
  }
});
