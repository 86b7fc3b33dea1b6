import { longestGapMs } from "../../../src/platform/backups/model/schedule-gap.ts";
import { table } from "../../support/tables.ts";

const [minute, hour, day] = [60_000, 3_600_000, 86_400_000];

table(
  "the longest time between two backups",
  (schedule: string) => longestGapMs({ "skep.backup": schedule }, Date.UTC(2027, 0, 4)),
  {
    "every five minutes": ["*/5 * * * *", 5 * minute],
    "every ten seconds": ["*/10 * * * * *", 10_000],
    "at uneven minutes": ["0,10 * * * *", 50 * minute],
    hourly: ["@hourly", hour],
    daily: ["@daily", day],
    "in office hours": ["* 9-17 * * *", 15 * hour + minute],
    "on weekdays": ["*/5 * * * 1-5", 2 * day + 5 * minute],
    monthly: ["@monthly", 31 * day],
    "in leap years": ["0 0 29 2 *", 1461 * day],
    off: ["off", undefined],
    invalid: ["often", undefined],
  },
);
