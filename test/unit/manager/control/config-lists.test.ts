import assert from "node:assert/strict";
import { ClusterError } from "../../../../src/base/errors.ts";
import type { Config, ConfigInput } from "../../../../src/gen/skep/Config.ts";
import { listConfigsInParts, withDataUpTo } from "../../../../src/manager/control/config-lists.ts";
import { messageCodec } from "../../../../src/rpc/load-proto.ts";

const codec = messageCodec<ConfigInput, Config>("Config");
const configs = ["a", "b", "c", "d", "e", "gone", "f"].map((id) =>
  codec.decode(codec.encode({ id, spec: { data: Buffer.alloc(1000 * 1024, id) } })),
);

describe("a list of configs from another manager", () => {
  it("has all data, although no message has more than a few megabytes", async () => {
    const fetched: unknown[] = [];
    const listed = await listConfigsInParts(
      {
        listConfigs: async ({ dataBytesMax }) => ({
          configs: withDataUpTo(configs, Number(dataBytesMax)),
        }),
        getConfig: async ({ ref }) => {
          fetched.push(ref);
          if (ref === "gone") throw new ClusterError("NOT_FOUND", "removed");
          return { config: configs.find(({ id }) => id === ref) ?? null };
        },
      },
      {},
    );
    assert.deepEqual(fetched, ["e", "gone", "f"]);
    assert.deepEqual(listed.configs, configs.toSpliced(5, 1));
  });
});
