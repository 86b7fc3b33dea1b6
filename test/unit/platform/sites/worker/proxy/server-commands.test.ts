import { atMostOnceServerOptions } from "../../../../../../src/platform/sites/worker/proxy/plans/at-most-once.ts";
import { peerCommands } from "../../../../../../src/platform/sites/worker/proxy/plans/peers.ts";
import { having, partOf, table } from "../../../../../support/tables.ts";

table(
  "the server for another proxy",
  (slot: string) => [
    ...new Set(
      peerCommands(partOf({ addresses: ["10.0.0.2"] }))
        .filter((line) => line.includes(`/${slot}`))
        .map((line) => line.replace(/ server \S+/, "")),
    ),
  ],
  {
    "gets its address before it is enabled": ["p0", ["set addr 10.0.0.2", "enable"]],
    "is disabled if there is no such proxy": ["p1", ["disable"]],
  },
);

table("an added server", atMostOnceServerOptions, {
  "has named pools since HAProxy 3": ["Version: 3.0.5", having([/^pool-conn-name /])],
  "has none before": ["Version: 2.9.1", []],
});
