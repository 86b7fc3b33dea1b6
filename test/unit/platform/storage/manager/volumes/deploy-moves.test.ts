import type { VolumeInput } from "../../../../../../src/gen/skep/Volume.ts";
import { aHolder, type State } from "../../../../../support/fakes/states.ts";
import { table } from "../../../../../support/tables.ts";
import { aMounter, aReleaseOf, drained, ofShop, usedBy } from "./mounting-services.ts";
import { choiceFor, ofData, type Situation } from "./used-volumes.ts";

const web = aMounter("shop_web", ["data"], { on: 2 });
const deploying = (volume: VolumeInput = {}, given: State = {}): Situation => [
  { labels: ofShop, ...usedBy("shop_db"), ...volume },
  { service: [aMounter("shop_db"), web], release: [aReleaseOf(1, web)], ...given },
];
const drainedTarget = { node: [aHolder(1), aHolder(2, [], drained)] };
const waiting = { service: "shop_web", isCurrent: true };
const duplicate = "data@shop_web";

table(
  "a new user that may not run on the volume's node",
  ofData((tx) => choiceFor(tx, web)),
  {
    "shares it if a release has added the user": [deploying(), "data"],
    "shares it if another command has": [deploying({}, { release: [] }), "data"],
    "cannot if no node suits both": [
      deploying({}, { service: [aMounter("shop_db", ["data"], { on: 1 }), web] }),
      "out of reach",
    ],
    "cannot if the volume must stay": [
      deploying({ labels: { ...ofShop, "skep.volume": "stay" } }),
      "out of reach",
    ],
    "cannot if a service outside the stack would move": [
      deploying(usedBy("db"), { service: [aMounter("db"), web] }),
      "out of reach",
    ],
    "cannot if the common node is drained": [deploying({}, drainedTarget), "out of reach"],
    "waits on if that is drained later": [
      deploying({ users: [...usedBy("shop_db").users, waiting] }, drainedTarget),
      "data",
    ],
    "stays with a duplicate that it has": [
      deploying({}, { volume: [{ id: duplicate, name: "data", users: [waiting] }] }),
      duplicate,
    ],
  },
);
