import { planTaskLinks } from "../../../src/worker/executor/plan-task-links.ts";
import { aNetwork, aTask } from "../../support/fakes/builders.ts";
import { having, partOf, table } from "../../support/tables.ts";

const networks = [{ target: "other" }, { target: "n", driverOptions: { a: "b" } }];

table(
  "a task's network",
  ([driver, addresses]: [string, string[]]) => {
    const localSpec = driver ? aNetwork({ spec: { driver: { name: driver } } }).spec : null;
    return planTaskLinks(
      aTask({ spec: { networks }, networks: [{ networkId: "n", addresses }] }),
      partOf({ network: new Map([["n", { localSpec } as never]]) }),
    );
  },
  {
    "is attached with its address and options": [
      ["", ["10.0.0.2/24"]],
      having({ attachments: [{ options: { driverOptions: { a: "b" } } }], links: [] }),
    ],
    "is linked if the node provides it": [
      ["macvlan", []],
      having({ attachments: [], links: [{ network: { driver: "macvlan" } }] }),
    ],
    "is not linked with another driver": [["overlay", []], { attachments: [], links: [] }],
  },
);
