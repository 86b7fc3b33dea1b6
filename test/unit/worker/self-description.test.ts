import { hostname } from "node:os";
import type { Overlay } from "../../../src/overlay/overlay.ts";
import { describeNetworks } from "../../../src/worker/agent/describe-networks.ts";
import { describeHeldPorts } from "../../../src/worker/agent/held-ports.ts";
import { describeNode, type NodeDescriptionOptions } from "../../../src/worker/node-description.ts";
import { having, type Parts, partOf, table } from "../../support/tables.ts";

const trust = { rootPem: "", subject: Buffer.alloc(0), publicKey: Buffer.alloc(0) };

table(
  "the description of a node",
  (given: Partial<NodeDescriptionOptions>) =>
    describeNode({
      hostname: "",
      labels: {},
      dataPathAddress: "",
      genericResources: [],
      trust,
      ...given,
    }),
  {
    "has the machine's name and no complaints": [
      {},
      having({
        hostname: hostname(),
        shuttingDown: false,
        lackingControllers: undefined,
        pressure: undefined,
      }),
    ],
    "prefers a configured name": [{ hostname: "chosen" }, having({ hostname: "chosen" })],
    "announces a shutdown": [{ isShuttingDown: true }, having({ shuttingDown: true })],
    "lists what is lacking": [
      {
        lackingControllers: ["cpu"],
        shortages: [{ resource: "disk", isUsedUp: true, message: "" }],
      },
      having({
        lackingControllers: { names: ["cpu"] },
        pressure: { shortages: [{ resource: "disk" }] },
      }),
    ],
  },
);

table(
  "the address of a held port",
  (address: string) =>
    describeHeldPorts([partOf({ protocol: "tcp", port: 80, address })])[0]?.address,
  {
    "is shown if it is one": ["10.0.0.1", "10.0.0.1"],
    "is empty for all": ["*", ""],
    "is empty for all of IPv4": ["0.0.0.0", ""],
  },
);

table(
  "the faults of the tunnel",
  (tunnel: Parts<Overlay["tunnel"]>) =>
    describeNetworks(
      partOf({ portHolders: () => [], hostRoutes: [], tunnel: { silentPeers: [], ...tunnel } }),
      { broken: [], answering: [] },
    ).tunnelFaults,
  {
    "are absent while it works": [{}, undefined],
    "name an obstacle with its remedy": [
      { problem: { problem: "no module", remedy: "load it" } },
      { obstacle: "no module: load it", silentPeers: [] },
    ],
    "name silent peers": [{ silentPeers: ["a"] }, { obstacle: "", silentPeers: ["a"] }],
  },
);
