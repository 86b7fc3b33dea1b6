import { must } from "../../../../../src/base/assert.ts";
import type { AdoptionRound } from "../../../../../src/gen/skep/AdoptionRound.ts";
import type { Node, NodeInput } from "../../../../../src/gen/skep/Node.ts";
import type { VolumeCopyInput } from "../../../../../src/gen/skep/VolumeCopy.ts";
import type { NodeRpc } from "../../../../../src/manager/dispatcher/node-rpc.ts";
import { checkAdoption } from "../../../../../src/platform/adoption/manager/check-adoption.ts";
import { dockerWarnings } from "../../../../../src/platform/adoption/manager/docker-warnings.ts";
import { unadoptedVolumes } from "../../../../../src/platform/guard/manager/passed-over-data.ts";
import { aNode } from "../../../../support/fakes/builders.ts";
import { aHolder, aHost, down, stateWith } from "../../../../support/fakes/states.ts";
import { having, partOf, table } from "../../../../support/tables.ts";
import { aMounter } from "../../storage/manager/volumes/mounting-services.ts";

const withDocker = (n: number, given: NodeInput = {}) =>
  aHost(n, { docker: { volumes: ["data"], socketPaths: ["/run/docker.sock"] } }, given);
const round = partOf<AdoptionRound>({
  id: "r",
  orders: [{ nodeId: "node1" }, { nodeId: "node2" }],
});

table(
  "a round of adoption",
  ([node, isComplete = true]: [Node[], boolean?]) => {
    const asked: string[] = [];
    const rpc = Object.assign(partOf<NodeRpc>({}), {
      poll: (_terms: object, _id: string, orders: [Node][]) => {
        asked.push(...orders.map(([{ id }]) => id));
        return isComplete ? [{ node: aHost(1), report: { error: "" } }] : undefined;
      },
    });
    return { ...checkAdoption(round, stateWith({ node: [withDocker(1), ...node] }), rpc), asked };
  },
  {
    "has no reports before its end": [
      [[withDocker(2)], false],
      { isComplete: false, reports: [], asked: ["node1", "node2"] },
    ],
    "names who has answered, and who has not": [
      [[withDocker(2)]],
      having({
        isComplete: true,
        reports: [
          { hostname: "host1", error: "" },
          { hostname: "host2", error: "it does not answer" },
        ],
      }),
    ],
    "asks a node that is still joining": [
      [[aNode({ id: "node2", description: null })]],
      having({ asked: ["node1", "node2"] }),
    ],
    "tells of a node that is down": [
      [[withDocker(2, down)]],
      having({ reports: [{}, { error: /^it is down/ }] }),
    ],
    "names a removed node by its id": [
      [[]],
      having({ asked: ["node1"], reports: [{}, { hostname: "node2", error: /^it is down/ }] }),
    ],
  },
);

table(
  "a service beside Docker",
  ([mount, copy]: [string, VolumeCopyInput]) =>
    dockerWarnings([withDocker(1), aHolder(2, [copy])], aMounter("shop_db", [mount])),
  {
    "is told of an unfinished copy": [
      ["data", { unfinishedAdoption: "shop" }],
      having([/skep adopt shop/]),
    ],
    "is told that a socket is Docker's": [
      ["/run/docker.sock", {}],
      having([/host1 leads to Docker/]),
    ],
    "may mount other paths": [["/srv", {}], []],
  },
);

table(
  "a service that mounts a volume which Docker has",
  ([copy, isDeployed = false]: [VolumeCopyInput, boolean?]) => {
    const service = aMounter("shop_db", ["data"]);
    const node = [withDocker(1), aHolder(2, [copy])];
    const view = stateWith({ node, service: isDeployed ? [service] : [] });
    return unadoptedVolumes(view, must(service.spec, "the spec"));
  },
  {
    "needs an answer": [
      [{ isEmpty: true }],
      having([{ text: /host1/, advice: /"skep adopt shop"/ }]),
    ],
    "needs none if Skep has data too": [[{}], []],
    "needs none for a second time": [[{ isEmpty: true }, true], []],
  },
);
