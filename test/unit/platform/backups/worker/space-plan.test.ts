import { planSpace } from "../../../../../src/platform/backups/worker/space-plan.ts";
import { table } from "../../../../support/tables.ts";

table(
  "a backup with 100 bytes of space",
  ([neededBytes, recentBytes, neededBeforeBytes = Infinity]: [number, number, number?]) =>
    planSpace({ neededBytes, recentBytes, usableBytes: 100, neededBeforeBytes }),
  {
    "copies changes that take half of it": [[50, 0], "copy"],
    "pre-uploads larger ones": [[51, 0], "pre-upload"],
    "copies them if most are being written": [[100, 51], "copy"],
    "pre-uploads them if only that makes them fit": [[101, 100], "pre-upload"],
    "fails at once if those being written do not fit": [[900, 101], "fail"],
    "pre-uploads again after the changes have halved": [[200, 0, 401], "pre-upload"],
    "copies what a pre-upload has left": [[100, 0, 200], "copy"],
    "fails if that does not fit": [[101, 0, 200], "fail"],
  },
);
