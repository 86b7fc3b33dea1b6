import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { labelRows } from "../../../../src/api/fields/labels.ts";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";

describe("labels that look like Skep's", () => {
  it("are in the table if and only if the code names them", () => {
    const src = new URL("../../../../../src/", import.meta.url);
    const named = readdirSync(src, { recursive: true, encoding: "utf8" })
      .filter((path) => path.endsWith(".ts") && !/^(gen|api\/fields)\//.test(path))
      .flatMap(
        (path) =>
          readFileSync(new URL(path, src), "utf8").match(/(?<=")skep\.[a-z.-]+(?=")/g) ?? [],
      );
    assert.deepEqual(
      [...new Set(named)].sort((a, b) => (a < b ? -1 : 1)),
      labelRows.map(([name]) => name),
    );
  });

  const create = "service create -d --no-resolve-image --name web";
  for (const [command, want] of [
    [
      `${create} --mount src=data,dst=/d,volume-label=skep.bakup=@daily i`,
      "skep.bakup has no effect on the volume data: Skep has no such",
    ],
    [`${create} --label skep.backup=@daily i`, "service web: it belongs on the volume"],
    [`${create} --container-label skep.routes=a.test:80 i`, "deploy.labels"],
    [`${create} --label skeptic=1 --label skep.schedule=@daily --mode replicated-job i`, undefined],
    ["node update --label-add skep.imagetags=trust host1", "on the node"],
    ["node update --label-add skep.image-tags=trust host1", undefined],
    ["volume create --label Skep.volume=stay data", "on the volume data"],
  ] as const) {
    it(`get ${want ? "a" : "no"} warning in ${command}`, async () => {
      const daemon = await ControlDaemon.start();
      const { exitCode, output } = await daemon
        .skep(...command.split(" "))
        .finally(() => daemon.stop());
      assert.equal(exitCode, 0, output);
      assert.equal(output.includes(want ?? "has no effect"), want !== undefined, output);
    });
  }
});
