import { clockRefusalText } from "../../../src/ca/node/clock-refusal.ts";
import { having, table } from "../../support/tables.ts";

const hourMs = 3_600_000;
/** In hours: the clock, and the start of a certificate that is valid for 100 hours. */
type End<Time> = [now: Time, from: number];

const validity = (from: number) => ({ fromMs: from * hourMs, untilMs: (from + 100) * hourMs });
const says = (text: RegExp) => having([text]);

table(
  "the refusal between two nodes",
  ([own, other]: [End<number>, End<number | undefined>]) => [
    clockRefusalText(
      { name: "A", nowMs: own[0] * hourMs, validity: validity(own[1]) },
      { name: "B", nowMs: other[0] && other[0] * hourMs, validity: validity(other[1]) },
    ) ?? "none",
  ],
  {
    "is none for a skew that the certificates tolerate": [
      [
        [9, 1],
        [2, 1],
      ],
      ["none"],
    ],
    "names both times if this node is behind": [
      [
        [2, 1],
        [9, 8],
      ],
      says(/clocks of A and of B differ.*T02:00:00Z and .*T09:00:00Z/),
    ],
    "names them if only this node's certificate is refused": [
      [
        [9, 8],
        [2, 1],
      ],
      says(/differ/),
    ],
    "names them if this node is far ahead": [
      [
        [200, 1],
        [2, 1],
      ],
      says(/differ/),
    ],
    "names the certificate if the clocks agree": [
      [
        [2, 1],
        [2, 8],
      ],
      says(/certificate of B is valid from .*T08:00/),
    ],
    "names it if the other tells no time": [
      [
        [2, 1],
        [undefined, 8],
      ],
      says(/clock of A showed .*T02:00/),
    ],
    "leaves this node's own certificate to its renewal": [
      [
        [2, 8],
        [2, 1],
      ],
      ["none"],
    ],
  },
);
