import {
  type FailedPause,
  pauseTooLong,
} from "../../../../../src/platform/backups/worker/pause-failure.ts";
import { table } from "../../../../support/tables.ts";

const little = {
  entries: 2,
  copiedBytes: 10,
  maxPauseMs: 30_000,
  wasFrozen: true,
  loadAverage: 80,
  cpus: 2,
};

table(
  "a pause that has reached its limit is blamed on",
  (given: Partial<FailedPause>) => pauseTooLong({ ...little, ...given }).message,
  {
    "the host": [{}, /is overloaded \(load average 80.0 on 2 CPUs\).*max-pause=5m$/],
    "a container": [{ wasFrozen: false }, /a container did not stop/],
    "many files": [{ entries: 900_000 }, /has 900000 files and folders/],
    "large files": [{ copiedBytes: 5e9 }, /5.*GB of files were being written; use XFS/],
  },
);
