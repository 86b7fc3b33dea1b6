import type { Mutant } from "./mutant.ts";

/** Who may speak, and how snapshots go on. */
export const transportMutants: readonly Mutant[] = [
  {
    name: "accepts messages that a manager sends as another member",
    file: "transport/senders",
    from: "if (owner !== undefined) {",
    to: "if (false) {",
    foundBy: ["transport"],
  },
  {
    name: "accepts messages of a removed member",
    file: "transport/senders",
    from: "if (this.#removed.has(from) || this.#isRemoved(from))",
    to: "if (false)",
    foundBy: ["transport"],
  },
  {
    name: "accepts all messages of an unknown member",
    file: "transport/senders",
    from: "if (newcomerTypes.has(type))",
    to: "if (true)",
    foundBy: ["transport"],
  },
  {
    name: "rejects the messages of a leader that it does not know yet",
    file: "transport/senders",
    from: "if (newcomerTypes.has(type))",
    to: "if (false)",
    foundBy: ["transport"],
  },
  {
    name: "rejects the vote request of a candidate that it does not know yet",
    file: "transport/senders",
    from: '"MsgPreVote",\n    "MsgVote",\n',
    to: "",
    foundBy: ["transport"],
  },
  {
    name: "accepts a chunk of a snapshot at any offset",
    file: "transport/incoming-snapshots",
    from: "offset !== receivedBytes || ",
    to: "",
    foundBy: ["transport"],
  },
  {
    name: "keeps an incomplete snapshot forever",
    file: "transport/incoming-snapshots",
    from: 'this.#drop(from, transfer, "its sender did not continue it");',
    to: "",
    foundBy: ["transport"],
  },
  {
    name: "lets a stream continue after another one has resumed its transfer",
    file: "transport/incoming-snapshots",
    from: "if (transfer.streams !== stream)\n                    throw",
    to: "if (false)\n                    throw",
    foundBy: ["transport"],
  },
  {
    name: "omits a field of a message",
    file: "transport/message-codec",
    from: "proto.rejectHint = rejectHint;",
    to: ";",
    foundBy: ["transport"],
  },
];
