import { withLaterCommit } from "../../../../../../src/platform/deploys/manager/releases/later-commit.ts";
import { completeObject } from "../../../../../../src/store/object-codecs.ts";
import { table } from "../../../../../support/tables.ts";

/** Each letter is a commit. The first of a history is its head. */
const releaseOf = (history: string, suffix = "") =>
  completeObject("release", {
    state: "RELEASE_DEPLOYED",
    origin: {
      gitCommit: history.slice(0, 1) + suffix,
      place: { checkout: { ancestors: [...history.slice(1)] } },
    },
  });

table(
  "the ancestors that a deploy without changes records",
  ([running, ...wanted]: [running: string, wanted: string, suffix?: string]) =>
    withLaterCommit(
      [releaseOf(""), releaseOf(running)],
      releaseOf(...wanted).origin,
    )?.origin?.place?.checkout?.ancestors.join(""),
  {
    "are those of a later commit": [["ba", "dcba"], "cba"],
    "stay for the same commit": [["ba", "ba"], undefined],
    "stay for an earlier commit": [["ba", "a"], undefined],
    "stay for another branch": [["ba", "xa"], undefined],
    "stay for uncommitted changes": [["ba", "dcba", "-dirty"], undefined],
    "stay for a commit before the recorded one": [["bdcba", "cba"], undefined],
    "stay when the deploy is repeated": [["bcba", "dcba"], undefined],
    "stay outside git": [["", "dcba"], undefined],
  },
);
