import type { TaskWaits } from "../../../../../../src/gen/skep/TaskWaits.ts";
import { noTraffic } from "../../../../../../src/platform/monitoring/manager/metrics/rate-window.ts";
import { UnansweredRates } from "../../../../../../src/platform/monitoring/manager/metrics/unanswered-rates.ts";
import { table } from "../../../../../support/tables.ts";

table(
  "a task's requests, errors and waiting requests",
  ({ answers = 0, ...waits }: Partial<TaskWaits> & { answers?: number }) => {
    const rates = new UnansweredRates();
    for (let second = 1; second <= 10; second += 1)
      rates.add(second * 1_000, 1_000, { id: "t", waiting: 0, abandoned: 0, dropped: 0, ...waits });
    const traffic = rates.addTo({ ...noTraffic, requestsPerSecond: answers }, 10_000, 5);
    return [traffic.requestsPerSecond, traffic.errorsPerSecond, traffic.waiting];
  },
  {
    "include those that were retried elsewhere": [{ answers: 1, refused: 3 }, [4, 3, undefined]],
    "include those that it has dropped": [{ answers: 1, dropped: 1 }, [2, 1, undefined]],
    "show that it hangs": [{ waiting: 20, abandoned: 2 }, [2, 2, 20]],
    "do not blame it for the end of long polls": [
      { answers: 5, waiting: 20, abandoned: 2 },
      [5, 0, 20],
    ],
  },
);
