import type { CollectorAddress } from "../../../../../../src/api/syntax/log-collector.ts";
import type { PortConfig } from "../../../../../../src/gen/skep/PortConfig.ts";
import { publishesCollectorPort } from "../../../../../../src/platform/monitoring/worker/log-collector/own-output.ts";
import { partOf, table } from "../../../../../support/tables.ts";

table(
  "a task counts as the log collector",
  ([own, protocol, port]: [PortConfig["protocol"], CollectorAddress["protocol"], number]) =>
    publishesCollectorPort(
      [partOf({ protocol: own, publishedPort: 514 })],
      partOf({ protocol, port }),
    ),
  {
    "if it publishes its UDP port": [["UDP", "udp", 514], true],
    "if it publishes its TCP port": [["TCP", "tcp", 514], true],
    "unless the protocol differs": [["TCP", "udp", 514], false],
    "unless the port differs": [["TCP", "tcp", 515], false],
  },
);
