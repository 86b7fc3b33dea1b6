import { toTimestamp } from "../../../../../src/model/time.ts";
import { nextAgreedTime } from "../../../../../src/platform/clocks/manager/agree.ts";
import { table } from "../../../../support/tables.ts";

const hourMs = 3_600_000;
const wrong = (hours: Record<string, number>) =>
  Object.entries(hours).map(([nodeId, ahead]) => ({ nodeId, aheadMs: ahead * hourMs }));
const stored = { at: toTimestamp(10 * hourMs), clusterAheadMs: 0, wrongClocks: wrong({ b: 1 }) };
const right = { w: 0, x: 0, y: 0, z: 0 };

table(
  "the wrong clocks that are stored after one was an hour ahead",
  ([hours, unheard = 0]: [Record<string, number>, number?]) => {
    const clocks = new Map(
      wrong(hours).map(({ nodeId, aheadMs }) => [nodeId, 10 * hourMs + aheadMs]),
    );
    const voters = clocks.size + unheard;
    return nextAgreedTime(stored, { clocks, voters, nodes: voters, clusterNowMs: 10 * hourMs })
      ?.wrongClocks;
  },
  {
    "stay while it is": [[{ ...right, b: 1 }], undefined],
    "stay until it is heard": [[right, 1], undefined],
    "stay without any reading": [[{}], undefined],
    "are none once it is right": [[{ ...right, b: 0 }, 1], []],
    "follow its drift": [[{ ...right, b: 2 }], wrong({ b: 2 })],
    "change to another node": [[{ ...right, a: 1 }], wrong({ a: 1 })],
    "are sorted by node": [[{ ...right, b: 1, c: 1, a: 1 }], wrong({ a: 1, b: 1, c: 1 })],
    "are those further from the last agreed time in a tie": [[{ a: -5, b: 0 }], wrong({ a: -5 })],
    "stay while only a minority is heard": [[{ a: 3 }, 2], undefined],
    "gain a further node": [[{ ...right, b: 1, c: 1 }], wrong({ b: 1, c: 1 })],
    "are those that a majority contradicts": [[{ a: 5, b: 5, c: 0 }], wrong({ c: -5 })],
  },
);
