import assert from "node:assert/strict";
import type { DryRunResponseJson } from "../../../../src/api/wire/dry-run.ts";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { GuardedApi } from "../../rest/access/guarded-api.ts";

describe("the templates of a dry run", () => {
  it("have the budget of each spec, and one for all specs", async () => {
    const daemon = await ControlDaemon.start();
    try {
      const rounds = [999_999, ...Array.from({ length: 30 }, () => 19_000), 0];
      const Services = rounds.map((count, index) => ({
        Name: `s${index}`,
        TaskTemplate: {
          ContainerSpec: { Image: "a", Env: count > 0 ? [`V={{range ${count}}}{{end}}`] : [] },
        },
      }));
      const api = new GuardedApi(daemon, "");
      const preview = await api.allowed<DryRunResponseJson>("root", "POST /services/dry-run", {
        Services,
      });
      const limits = preview.Services.map(
        ({ Refusal }) => /within (\d+) steps|^$/.exec(Refusal)?.[1] ?? Refusal,
      );
      assert.deepEqual([limits[0], limits[1], limits[30], limits[31]], ["20000", "", "400000", ""]);
    } finally {
      await daemon.stop();
    }
  });
});
