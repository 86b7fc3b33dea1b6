import assert from "node:assert/strict";
import { silentLogger } from "../../../../src/base/log.ts";
import { openNetwork } from "../../../../src/worker/containers/launch-network.ts";
import { mergeEnv } from "../../../../src/worker/containers/resolve-config.ts";
import { StandaloneContainers } from "../../../../src/worker/containers/standalone-containers.ts";
import { aConfig, aRecord } from "../../../support/fakes/standalone-fixtures.ts";
import { tempFolder } from "../../../support/folders.ts";
import { partOf, table } from "../../../support/tables.ts";

describe("the extra hosts of a container without a network", () => {
  it("follow localhost, which is also its gateway", async () => {
    const record = aRecord({ extraHosts: ["db:10.0.0.2", "up:host-gateway"] });
    const { hosts } = await openNetwork(record, partOf({ networks: { hostGatewayIps: [] } }));
    assert.match(hosts, /localhost\n10\.0\.0\.2\tdb\n127\.0\.0\.1\tup\n$/);
  });
});

table("the variables of a container", (own: string) => mergeEnv(["A=1"], [own]), {
  "override the image's": ["A=2", ["A=2"]],
  "need a name": ["=2", ["A=1"]],
});

describe("the error for a missing image", () => {
  const rows = {
    "adds the default tag": ["host:5000/web", "host:5000/web:latest"],
    "keeps another tag": ["web:1", "web:1"],
  } as const;
  for (const [name, [image, want]] of Object.entries(rows))
    it(name, async () => {
      const containers = await StandaloneContainers.open(
        { folder: tempFolder("containers") },
        partOf({
          log: silentLogger,
          runtime: { list: () => [] },
          images: { lease: (work) => work(), find: () => undefined },
        }),
      );
      await assert.rejects(
        containers.create("", aConfig({ image }), () => undefined),
        { message: `No such image: ${want}` },
      );
    });
});
